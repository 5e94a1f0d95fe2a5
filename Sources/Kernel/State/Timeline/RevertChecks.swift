package import RecoveryRules
internal import Synchronization

/// Tells whether a node that has just started may still learn of a revert (regions.md R29). Older disks have deletions
/// that were since cancelled, and rotations that were since done. Not replicated. Thread-safe.
package final class RevertChecks: Sendable {
    /// Returns what one witness has shown, and no ``RevertRecord`` covers yet.
    package typealias Check = @Sendable (StateStore) throws -> RecoveryFacts

    /// How long a check may wait, so that an unreachable backup or region stops nothing for good.
    private static let timeout = Duration.seconds(20)

    private let checks = Mutex<[Check]>([])
    /// Nil until the first leadership.
    private let deadline = Mutex<ContinuousClock.Instant?>(nil)
    /// Whether the checks have passed or timed out. A backup or region that is added later has no older history.
    private let haveEnded = Atomic(false)

    package func add(_ check: @escaping Check) { checks.withLock { $0.append(check) } }

    /// Starts the timeout again.
    package func recordProgress() {
        deadline.withLock { $0 = .now + Self.timeout }
        haveEnded.store(false, ordering: .relaxed)
    }

    /// Whether a revert may still be recorded, so that `conclave status` cannot rule one out. Only for the leader,
    /// since the first call starts the timeout.
    package func isVerdictPending(in store: StateStore) -> Bool {
        guard haveEnded.load(ordering: .relaxed) else { return areOpen(in: store) }
        return checks.withLock { $0 }.contains { (try? $0(store))?.nextStep == .recordRevert }
    }

    fileprivate func areOpen(in store: StateStore) -> Bool {
        let hasTimedOut = deadline.withLock {
            let end = $0 ?? .now + Self.timeout
            $0 = end
            return .now >= end
        }
        let isAnyOpen = checks.withLock { $0 }.contains { check in
            let step = (try? check(store))?.nextStep ?? .wait
            return step == .recordRevert || step == .wait && !hasTimedOut
        }
        if !isAnyOpen { haveEnded.store(true, ordering: .relaxed) }
        return isAnyOpen
    }
}

extension StateHandle {
    /// Returns once ``ClusterPermissions`` would know of a revert. A leader task that deletes or rotates by a schedule
    /// calls it first.
    package func waitForRevertChecks() async {
        while !Task.isCancelled, store.revertChecks.areOpen(in: store) { await sleep(.milliseconds(250)) }
    }
}
