internal import Raft
internal import State

/// The keys of pending records that are already in the node's trail, but not yet cleared from the state.
///
/// If the node is lost, the leader records its pending records again. A key therefore waits until another node's copy
/// or every sink has its record.
struct ClearableKeys: Sendable {
    /// The longest wait of a key. It limits the state's growth while no copy is made and a sink is down.
    private static let waitTimeout = Swift.Duration.seconds(20)

    private var entries: [PendingAuditRecords.Key: (trailLength: UInt64, deadline: ContinuousClock.Instant)] = [:]

    func contains(_ key: PendingAuditRecords.Key) -> Bool { entries[key] != nil }

    /// - Parameter trailLength: A length of the trail that covers the keys' records.
    mutating func insert(_ keys: [PendingAuditRecords.Key], trailLength: UInt64) {
        let deadline = ContinuousClock.now + Self.waitTimeout
        for key in keys { entries[key] = (trailLength, deadline) }
    }

    mutating func remove(_ keys: [PendingAuditRecords.Key]) {
        for key in keys { entries[key] = nil }
    }

    /// Returns a node's pending records whose keys are not here, as many as one anchor may clear.
    func otherPendingRecords(of node: NodeID, in store: StateStore) throws -> [PendingAuditRecords] {
        try store.pendingAuditRecords(of: node, limit: AnchorTrailCommand.clearedKeysMax, skipping: contains)
    }

    /// Returns the keys that one anchor may clear now.
    func nextBatch(survivingCount: UInt64, now: ContinuousClock.Instant = .now) -> [PendingAuditRecords.Key] {
        let due = entries.filter { $0.value.trailLength <= survivingCount || $0.value.deadline <= now }
        return Array(due.keys.prefix(AnchorTrailCommand.clearedKeysMax))
    }
}
