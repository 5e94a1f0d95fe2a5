internal import Replicas
internal import State

/// Sends the ``KeyRevocation``s to one region that shares the accounts, whichever is their home. A session starts
/// with all of them, since either side may have been restored.
struct RevocationOutbox: Sendable {
    /// How long to wait for the region's operator to share the accounts too.
    private static let retryInterval = Duration.seconds(2)

    /// All revocations up to this revision are sent or queued.
    private var revision: UInt64?
    private var queue: ArraySlice<KeyRevocation> = []
    private var retryAt: ContinuousClock.Instant?

    mutating func nextBatch(in cluster: LocalClusterContext) throws -> [KeyRevocation]? {
        if let retryAt, cluster.runtime.now < retryAt { return nil }
        if queue.isEmpty {
            let changes = try cluster.store.sharedAccounts.keyRevocations(after: revision)
            (queue, revision) = (changes.revocations[...], changes.revision)
        }
        return queue.isEmpty ? nil : Array(queue.prefix(KeyRevocation.batchSizeMax))
    }

    mutating func handleResponse(isAccepted: Bool, at now: ContinuousClock.Instant) {
        if isAccepted { queue = queue.dropFirst(KeyRevocation.batchSizeMax) }
        retryAt = isAccepted ? nil : now + Self.retryInterval
    }

    mutating func retryNow() { retryAt = nil }
}
