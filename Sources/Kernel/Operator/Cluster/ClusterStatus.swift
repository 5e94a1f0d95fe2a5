package import Node

/// The answer to ``ClusterStatusRequest``.
package struct ClusterStatus: Sendable {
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
        /// The highest feature level that the node supports; nil if it runs release 0.1 or does not respond.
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
        /// Nil if the node does not respond, or runs a release before 0.10.0.
        var verification: NodeVerification?
        /// Whether a read has passed the node's barrier in the last five seconds. Nil if the node does not respond, or
        /// the reporting node runs a release before 0.12.0.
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
    /// How many more voters can fail before the cluster stops serving. Nil without quorum, or if the reporting node
    /// runs an older release.
    var toleratedLosses: Int?
    /// The cluster's ``FeatureLevel``. Nil if the reporting node runs release 0.1.
    package var level: UInt16?
    /// Whether the operator holds the cluster at its current level.
    var upgradeHeld: Bool?
    /// Whether state rows still need to be migrated to the level's layout. Nil if the reporting node runs an older
    /// release.
    var migrating: Bool?
    /// Nil if the reporting node runs an older release.
    package var keys: KeysReport?
    /// Nil if no CA rotation is in progress.
    var authorityRotation: CARotationReport?
    /// The value of each ``StatusFlag``, by name. A node with an older release may report fewer flags.
    var flags: [String: Bool] = [:]

    var answeringVoterCount: Int { nodes.count { $0.voter && $0.isReachable && $0.isInConsensus } }
    var hasAnsweringMajority: Bool { answeringVoterCount > nodes.count(where: \.voter) / 2 }
}

/// In JSON, the flags are top-level members alongside the other properties.
extension ClusterStatus: Codable {
    private enum MemberKey: String, CodingKey {
        // Spelled the way that the snake-case key strategies convert an abbreviation.
        case clusterID = "clusterId"
        case region, node, leader, term, nodes, health, toleratedLosses, level, upgradeHeld, migrating, keys,
            authorityRotation
    }

    private struct FlagName: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    package init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: MemberKey.self)
        clusterID = try members.decode(String.self, forKey: .clusterID)
        region = try members.decode(String.self, forKey: .region)
        node = try members.decode(UInt64.self, forKey: .node)
        leader = try members.decodeIfPresent(UInt64.self, forKey: .leader)
        term = try members.decode(UInt64.self, forKey: .term)
        nodes = try members.decode([NodeRow].self, forKey: .nodes)
        health = try members.decode(Health.self, forKey: .health)
        toleratedLosses = try members.decodeIfPresent(Int.self, forKey: .toleratedLosses)
        level = try members.decodeIfPresent(UInt16.self, forKey: .level)
        upgradeHeld = try members.decodeIfPresent(Bool.self, forKey: .upgradeHeld)
        migrating = try members.decodeIfPresent(Bool.self, forKey: .migrating)
        keys = try members.decodeIfPresent(KeysReport.self, forKey: .keys)
        authorityRotation = try members.decodeIfPresent(CARotationReport.self, forKey: .authorityRotation)
        let flagContainer = try decoder.container(keyedBy: FlagName.self)
        for name in flagContainer.allKeys where MemberKey(stringValue: name.stringValue) == nil {
            flags[name.stringValue] = try? flagContainer.decode(Bool.self, forKey: name)
        }
    }

    package func encode(to encoder: any Encoder) throws {
        var members = encoder.container(keyedBy: MemberKey.self)
        try members.encode(clusterID, forKey: .clusterID)
        try members.encode(region, forKey: .region)
        try members.encode(node, forKey: .node)
        try members.encodeIfPresent(leader, forKey: .leader)
        try members.encode(term, forKey: .term)
        try members.encode(nodes, forKey: .nodes)
        try members.encode(health, forKey: .health)
        try members.encodeIfPresent(toleratedLosses, forKey: .toleratedLosses)
        try members.encodeIfPresent(level, forKey: .level)
        try members.encodeIfPresent(upgradeHeld, forKey: .upgradeHeld)
        try members.encodeIfPresent(migrating, forKey: .migrating)
        try members.encodeIfPresent(keys, forKey: .keys)
        try members.encodeIfPresent(authorityRotation, forKey: .authorityRotation)
        var flagContainer = encoder.container(keyedBy: FlagName.self)
        for (name, isSet) in flags { try flagContainer.encode(isSet, forKey: FlagName(stringValue: name)) }
    }
}
