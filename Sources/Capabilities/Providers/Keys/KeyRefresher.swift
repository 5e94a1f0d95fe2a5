internal import Logging
internal import State
internal import Synchronization

/// Periodically fetches each issuer's keys, so that a key that the provider has withdrawn stops working.
struct KeyRefresher: LeaderTask {
    private static let retrySecondsMax: Int64 = 30

    /// The earliest time of the next attempt, keyed by record revision and issuer name. No entry means immediately.
    private final class Attempts: Sendable {
        let notBefore = Mutex<[String: ContinuousClock.Instant]>([:])
    }

    let providers: IdentityProviders

    func run(with state: StateHandle) async {
        let attempts = Attempts()
        // Each issuer has its own task, so that one that hangs does not delay the others.
        await withDiscardingTaskGroup { group in
            while !Task.isCancelled {
                // An unreadable state is already reported as a finding.
                for (name, record) in (try? state.store.providerRecords()) ?? [] where record.isDue(at: state.now) {
                    let key = "\(record.revision) \(name)"
                    guard begin(key, in: attempts) else { continue }
                    group.addTask {
                        _ = try? await providers.fetch(record.issuer, through: state, recordsAttempt: true)
                        attempts.notBefore.withLock {
                            $0[key] = .now + .seconds(min(record.refreshSeconds, Self.retrySecondsMax))
                        }
                    }
                }
                await state.sleep(.seconds(1))
            }
        }
    }

    /// - Parameter key: Includes the record's revision, so that a corrected rule is tried immediately.
    private func begin(_ key: String, in attempts: Attempts) -> Bool {
        attempts.notBefore.withLock { notBefore in
            notBefore = notBefore.filter { $0.value > .now }
            guard notBefore[key] == nil else { return false }
            // Blocks other attempts while this one runs. It finishes much sooner, and then replaces this value.
            notBefore[key] = .now + .seconds(600)
            return true
        }
    }
}
