import Synchronization

/// Remembers that nothing holds ``ClusterPermissions/serve``, so that a call need not read the state to find out. A
/// hold is never cached. Not replicated. Thread-safe.
package final class ServingCache: Sendable {
    /// The last log index whose entry may have begun a hold.
    private let changeIndex = Atomic<UInt64>(0)
    /// One more than the last log index at which there was no hold; 0 before the first check.
    private let checkedEndIndex = Atomic<UInt64>(0)
    private let fence = Atomic(false)

    /// Whether this node acts as a superseded cluster's, although its log does not say so: it was told of a recovery,
    /// and lacks the majority or the feature level to record that. `apply` never reads it.
    package var isFenced: Bool {
        get { fence.load(ordering: .acquiring) }
        set { fence.store(newValue, ordering: .releasing) }
    }

    package var isKnownToServe: Bool {
        !isFenced && checkedEndIndex.load(ordering: .acquiring) > changeIndex.load(ordering: .acquiring)
    }

    /// Call it with each change that can supersede the cluster, or show it a takeover.
    package func invalidate(at index: UInt64) { changeIndex.max(index, ordering: .releasing) }

    func recordServing(at index: UInt64) { checkedEndIndex.max(index + 1, ordering: .releasing) }
}
