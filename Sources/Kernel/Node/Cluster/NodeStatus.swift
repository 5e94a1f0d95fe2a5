internal import FoundationEssentials
internal import Raft
internal import State
internal import Telemetry

/// What a node says of itself, to its peers once a second and to operators.
package struct NodeStatus: Codable, Sendable {
    /// The state's hash after one entry; equal on all nodes, or they have diverged.
    package struct StateHash: Codable, Hashable, Sendable {
        package var index: UInt64
        package var hash: String
    }

    /// What a node knows of the soundness of its state.
    package struct Integrity: Codable, Sendable {
        /// When a verification last passed, in milliseconds since 1970.
        package var verifiedAt: Int64?
        /// Why the last verification did not end.
        package var failure: String?
        /// See ``StateHashes``.
        var checksums: [StateHash] = []
        /// The peers whose rows were equal at the last comparison, and the lowest log index among those comparisons.
        package var equalTo: [UInt64] = []
        package var equalIndex: UInt64?
        package var differsFrom: [UInt64] = []
        /// A majority agrees on another state, so this node answers no client.
        package var isOutvoted = false
        /// Why the state is to be replaced.
        package var damage: String?
        /// Why that does not happen.
        package var blockedReason: String?
    }

    /// The certificate that a node shows to clients.
    package struct APICertificate: Codable, Equatable, Sendable {
        /// In lower case, and without the loopback and the address on which the node listens.
        package var names: [String]
        package var isOperatorSupplied: Bool

        package init(names: [String], isOperatorSupplied: Bool) {
            self.names = names
            self.isOperatorSupplied = isOperatorSupplied
        }
    }

    package var id: UInt64
    package var role: NodeRole
    package var term: UInt64
    package var leader: UInt64?
    package var commit: UInt64
    package var applied: UInt64
    package var diskFreeByteCount: Int?
    /// Whether less than the reserve is free: then no node takes writes.
    package var isDiskLow: Bool
    /// Seconds since 1970.
    package var certificateNotAfter: Int64
    package var version: String
    package var stateHashes: [StateHash]
    package var membershipGeneration: UInt64
    package var voters: [UInt64]
    /// The node's wall clock, in milliseconds since 1970.
    package var clock: Int64
    /// The highest ``FeatureLevel`` that the node's program knows.
    package var levelMax = FeatureLevel.newest.rawValue
    /// The nodes that have answered it within the last seconds, over connections that it has opened.
    package var heard: [UInt64] = []
    package var integrity = Integrity()

    // A node that is repairing its state sends none of the following.

    var steadyClock: SteadyClock.Report?
    package var upgradeHold: UpgradeHold?
    /// ``Rekeying/phaseStartIndex`` of the phase in which the node is, once it has done its part of it.
    package var rekeyedThrough: UInt64?
    /// The same of ``CARotation/phaseStartIndex``.
    package var authorityThrough: UInt64?
    /// Of its audit trail: `off`, `on` or `failing`.
    package var audit: AuditTrailStatus?
    /// The ``AuditSwitch/changedAtIndex`` that the node follows, or 0. Nil if its own setting decides.
    package var auditSwitchIndex: UInt64?
    /// True while a write to the log or the state hangs, else nil.
    package var isDiskHanging: Bool?
    /// See ``LogConflict``. Nil if there is none.
    package var conflictIndex: UInt64?
    /// Queries see the entries up to here.
    package var visible: UInt64?
    /// Only from a leader that ships the log to a backup.
    package var backup: BackupProgress?
    /// ``Node/passesBarrier``.
    var hasPassedProbe: Bool?
    /// Nil until the node has its certificate and has inherited the cluster's names.
    package var apiCertificate: APICertificate?

    /// False for a node that answers questions, but neither votes nor stores entries.
    var isInConsensus: Bool { conflictIndex == nil && integrity.damage == nil }

    /// Whether reads pass the node's barrier (`spec/raft.md` C15).
    package var passesBarrier: Bool { isInConsensus && hasPassedProbe == true }

    /// Whether the node can acknowledge a write now.
    var isWorking: Bool { passesBarrier && isDiskHanging != true && role != .recovering }

    func encode() -> [UInt8] {
        // Numbers, texts and arrays of them always encode.
        (try? JSONEncoder().encode(self)).map { [UInt8]($0) } ?? []
    }

    init?(decoding bytes: [UInt8]) {
        guard let status = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else { return nil }
        self = status
    }

    init(
        _ facts: NodeBoard.Facts, id: NodeID, diskFreeByteCount: Int?, isDiskLow: Bool, certificateNotAfter: Int64, version: String,
        stateHashes: [StateHash]
    ) {
        self.id = id.raw
        role = NodeRole(facts.role)
        term = facts.term.raw
        leader = facts.leader?.raw
        commit = facts.commit.raw
        applied = facts.applied.raw
        self.diskFreeByteCount = diskFreeByteCount
        self.isDiskLow = isDiskLow
        self.certificateNotAfter = certificateNotAfter
        self.version = version
        self.stateHashes = stateHashes
        membershipGeneration = facts.membership.membership.generation
        voters = facts.membership.membership.allVoters.map(\.raw)
        clock = WallClock.milliseconds
    }
}
