package import Node

/// The answer to ``ClusterStatusRequest``.
package struct ClusterStatus: Codable, Sendable {
    package enum Health: String, Codable, Sendable {
        case healthy
        /// Something needs attention: a node is unreachable, serves no reads, is low on disk space, has a wrong clock
        /// or cannot write its audit trail; or an election is under way.
        case degraded
        /// No majority of the voters answers, or reads pass through none of them.
        case noQuorum = "no quorum"
    }

    /// Not an enum, so that a value from another release decodes.
    struct MemberState: RawRepresentable, Codable, Equatable, Sendable {
        let rawValue: String

        static let active = Self(rawValue: "active")
        /// Removed, but still counts as a voter.
        static let leaving = Self(rawValue: "leaving")
    }

    package struct NodeRow: Codable, Sendable {
        package var id: UInt64
        var peerAddress: String
        var apiAddress: String
        package var role: NodeRole
        /// The leader that the node follows; nil if it knows of none.
        package var leader: UInt64?
        package var voter: Bool
        var term: UInt64?
        /// The node's applied log index.
        var applied: UInt64?
        /// Entries that the leader has committed and the node has not applied.
        var lag: UInt64?
        package var diskFreeBytes: Int?
        package var diskLow: Bool?
        /// The days until the node's peer certificate expires.
        var certificateDays: Int?
        var version: String
        /// The highest feature level that the node supports; nil if it does not respond.
        var levelMax: UInt16?
        var state: MemberState
        package var stateHash: String?
        package var stateHashIndex: UInt64?
        /// Nil if the node does not report it.
        package var audit: AuditTrailStatus?
        /// A ``ClockVerdict``; nil if the node does not respond.
        var clock: String?
        /// True if an `unreachable` node reports that it is waiting for its keys; otherwise nil.
        var sealed: Bool?
        /// True while a write to the node's log or state hangs; otherwise nil.
        var diskHangs: Bool?
        /// The index at which the leader's log contradicts an entry that the node committed; nil if there is no such
        /// conflict.
        var conflictIndex: UInt64?
        /// Nil if the node does not respond.
        var verification: NodeVerification?
        /// Whether a read has passed the node's barrier in the last five seconds. Nil if the node does not respond.
        var passesBarrier: Bool?
        /// The peers that connect to the node, and to which it cannot connect; nil if there are none.
        var cannotConnectTo: [UInt64]?
        /// True if an `unreachable` node answers other nodes, or calls the reporting one; otherwise nil.
        var running: Bool?

        package var isReachable: Bool { role != .unreachable }
        /// Only for such a node may advice suggest a removal.
        var mayBeLost: Bool { !isReachable && running != true }
        var isInConsensus: Bool { conflictIndex == nil && verification?.damage == nil }
    }

    var clusterID: String
    var region: String
    /// The node that produced this status.
    package var node: UInt64
    var leader: UInt64?
    var term: UInt64
    package var nodes: [NodeRow]
    package var health: Health
    /// How many more voters can fail before the cluster stops serving. Nil without quorum.
    var toleratedLosses: Int?
    /// The cluster's ``FeatureLevel``.
    package var level: UInt16
    /// Whether the operator holds the cluster at its current level.
    var upgradeHeld = false
    /// Whether state rows still need to be migrated to the level's layout.
    var migrating = false
    package var keys: KeysReport
    /// Nil if no CA rotation is in progress.
    var authorityRotation: CARotationReport?

    private enum CodingKeys: String, CodingKey {
        // Spelled the way that the snake-case key strategies convert an abbreviation.
        case clusterID = "clusterId"
        case region, node, leader, term, nodes, health, toleratedLosses, level, upgradeHeld, migrating, keys,
            authorityRotation
    }

    var answeringVoterCount: Int { nodes.count { $0.voter && $0.isReachable && $0.isInConsensus } }
    var hasAnsweringMajority: Bool { answeringVoterCount > nodes.count(where: \.voter) / 2 }
}
