package import AuditTrail
package import Raft
internal import State

/// What one member of a cluster is told at its start.
package struct NodeSettings: Sendable {
    /// Directory of the log's segments; it exists.
    package var logDirectory: String
    /// Directory of snapshot images, made here and on their way in; it exists.
    package var snapshotDirectory: String
    /// The path of the ``RecoveryFile``; nil keeps none.
    package var recoveryFile: String?
    /// Names the cluster in the log's files: eight bytes of the cluster id.
    package var clusterTag: UInt64
    package var id: NodeID
    /// Of this life of the process alone.
    package var incarnation: Incarnation
    /// In force when the log knows none: the first node's own, or ``Raft/Membership/none`` for a node that was admitted later.
    package var founding: Membership
    /// A silent leader is replaced within about a second: the time-out is half of the core's.
    package var raft = {
        var settings = Raft.Settings()
        settings.electionTimeout = .milliseconds(500)
        // Longer than a client takes from an answer to its next write, so that one client's writes bring the news of each other.
        settings.commitNewsDelay = .milliseconds(5)
        settings.featureLevelMax = FeatureLevel.newest.rawValue
        return settings
    }()
    /// Free bytes on the log's file system below which proposals are refused; 0 never refuses.
    package var reserveFreeByteCount = 0
    /// How long a write or a read is tried, over changes of leaders, in milliseconds.
    package var requestMilliseconds: UInt64 = 15_000
    /// The driver runs at least twice a second, so a gap this long means that the process or its machine was frozen.
    var stallThreshold = Interval.milliseconds(2_000)
    package var proposalsMax = 16_384
    package var proposalBytesMax = 64 << 20
    package var readsMax = 10_000
    /// Size of the log's segments, in bytes.
    package var segmentByteCount = 64 << 20

    /// If the node keeps one, its proposals leave their records in the state: see ``PendingAuditRecords``.
    package var trail: Trail?

    package init(
        logDirectory: String, snapshotDirectory: String, clusterTag: UInt64, id: NodeID, incarnation: Incarnation, founding: Membership
    ) {
        self.logDirectory = logDirectory
        self.snapshotDirectory = snapshotDirectory
        self.clusterTag = clusterTag
        self.id = id
        self.incarnation = incarnation
        self.founding = founding
    }
}

/// The links to other nodes, as the driver sees them. Called on the node's event loop; must not block and need not deliver.
package protocol PeerSender {
    func send(_ message: Message)
}
