package import State

/// The replication lag of another region.
package struct RegionLag: Equatable, Sendable {
    /// The number of secrets and shared accounts with changes that the region has not confirmed.
    package var changeCount: Int
    /// How many of the unconfirmed changes are accounts.
    package var accountCount: Int
    /// The age of the oldest unconfirmed change; 0 if there is none.
    package var seconds: Double

    package init(of region: String, in store: StateStore, at now: Timestamp) throws {
        let secretBacklog = try store.replicas.backlog(of: region)
        let accounts = try store.sharedAccounts.pending(for: region)
        changeCount = secretBacklog.count + accounts.count
        accountCount = accounts.count
        let oldestChangeAt: Timestamp? = (accounts.map(\.pendingSince) + [secretBacklog.since].compactMap { $0 }).min()
        // Clamped to zero, because the change may have been timestamped by a node whose clock is ahead.
        seconds =
            oldestChangeAt.map { Double(max(0, now.millisecondsSince1970 - $0.millisecondsSince1970)) / 1_000 } ?? 0
    }
}
