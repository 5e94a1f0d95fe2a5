internal import LMDB
internal import Replicas
internal import State

/// Decides when a rule's failed replicas are retried. Replicas with the same region and result share an exponentially
/// growing delay.
struct StandbyRetrySchedule {
    private static let delayMin = Duration.seconds(5)
    private static let delayMax = Duration.seconds(300)

    private struct Retry {
        var delay = StandbyRetrySchedule.delayMin
        var dueAt: ContinuousClock.Instant
        /// The resources that the current attempt has not queued yet.
        var remainingNumbers: ArraySlice<UInt64> = []
    }

    private var retries: [ReplicationGroup: Retry] = [:]

    /// Returns one batch of resource numbers for each group that is due.
    mutating func nextBatches(in store: StateStore, at now: ContinuousClock.Instant) throws -> [(
        region: String, numbers: [UInt64]
    )] {
        try store.withIndex(ReplicationGroup.self) { index, txn in
            retries = retries.filter { index.entries[$0.key] != nil }
            var batches: [(region: String, numbers: [UInt64])] = []
            for (group, entries) in index.entries {
                // The outbox itself retries a change that stays pending.
                guard case .failedRuleReplica(let region, let result) = group, !result.isRetryable else { continue }
                // A region has the accounts only once it follows or has rejoined, so the delay starts then.
                if result == .noAccount,
                    try index.entries[.awaitingRejoin(by: region)] != nil
                        || store.get(StoredFacts.key(.remote, of: region), in: txn)?.facts?.sharesAccounts == false
                {
                    retries[group] = nil
                    continue
                }
                var retry = retries[group] ?? Retry(dueAt: now + Self.delayMin)
                if retry.remainingNumbers.isEmpty, retry.dueAt <= now {
                    retry.remainingNumbers = entries.compactMap { StateKeys.number(decoding: $0.key.span.bytes) }[...]
                    retry.delay = min(retry.delay * 2, Self.delayMax)
                }
                let numbers = retry.remainingNumbers.prefix(StateLimits.deliveriesPerBatchMax)
                if !numbers.isEmpty {
                    batches.append((region, Array(numbers)))
                    retry.remainingNumbers.removeFirst(numbers.count)
                    retry.dueAt = now + retry.delay
                }
                retries[group] = retry
            }
            // Sorted, since a dictionary's order would keep a simulation's seed from repeating.
            return batches.sorted { ($0.region, $0.numbers[0]) < ($1.region, $1.numbers[0]) }
        }
    }
}
