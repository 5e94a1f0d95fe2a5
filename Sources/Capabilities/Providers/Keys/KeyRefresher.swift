internal import Logging
internal import State
internal import Synchronization

/// Periodically fetches each issuer's keys, so that a key that the provider has withdrawn stops working.
struct KeyRefresher: LeaderTask {
    private static let retrySecondsMax: Int64 = 30

    /// The earliest time of the next attempt, keyed by record revision and issuer name. No entry means immediately.
    private final class FetchSchedule: Sendable {
        let notBefore = Mutex<[String: ContinuousClock.Instant]>([:])
    }

    let providers: IdentityProviders

    func run(with state: StateHandle) async {
        let schedule = FetchSchedule()
        // Each issuer has its own task, so that one that hangs does not delay the others.
        await withDiscardingTaskGroup { group in
            await PeriodicTask("refresh the keys of providers", state, providers.logger).run(every: .seconds(1)) {
                for (name, record) in try ProviderRecord.list(in: state.store) where record.isRefreshDue(at: state.now)
                {
                    let key = "\(record.revision) \(name)"
                    guard tryBeginFetch(key, in: schedule) else { continue }
                    group.addTask {
                        // Error ignored: the finding `provider-keys-stale` reports keys that are not refreshed.
                        _ = try? await providers.fetch(record.issuer, through: state, recordsAttempt: true)
                        schedule.notBefore.withLock {
                            $0[key] = .now + .seconds(min(record.refreshSeconds, Self.retrySecondsMax))
                        }
                    }
                }
            }
        }
    }

    /// Returns whether a fetch may start now, and if so, marks it as running.
    ///
    /// - Parameter key: Includes the record's revision, so that a corrected rule is tried immediately.
    private func tryBeginFetch(_ key: String, in schedule: FetchSchedule) -> Bool {
        schedule.notBefore.withLock { notBefore in
            notBefore = notBefore.filter { $0.value > .now }
            guard notBefore[key] == nil else { return false }
            // Blocks other attempts for this key while the fetch runs. The fetch ends long before this time, and then
            // replaces it.
            notBefore[key] = .now + .seconds(600)
            return true
        }
    }
}
