internal import Synchronization

/// Tells whether a node that has just started may still learn of a revert (regions.md R29). Older disks have deletions
/// that were since cancelled, and rotations that were since done. Not replicated. Thread-safe.
package final class RevertChecks: Sendable {
    package enum Status: Sendable {
        case passed
        /// Counts until the timeout, so that an unreachable backup or region stops nothing for good.
        case unanswered
        /// There is evidence, but no ``RevertRecord`` yet.
        case behind
    }

    package typealias Check = @Sendable (StateStore) throws -> Status

    private static let timeout = Duration.seconds(20)

    private let checks = Mutex<[Check]>([])
    /// Nil until the first leadership.
    private let deadline = Mutex<ContinuousClock.Instant?>(nil)

    package func add(_ check: @escaping Check) { checks.withLock { $0.append(check) } }

    /// Starts the timeout again.
    package func recordProgress() { deadline.withLock { $0 = .now + Self.timeout } }

    fileprivate func areOpen(in store: StateStore) -> Bool {
        let hasTimedOut = deadline.withLock {
            let end = $0 ?? .now + Self.timeout
            $0 = end
            return .now >= end
        }
        return checks.withLock { $0 }.contains { check in
            let status = (try? check(store)) ?? .unanswered
            return status == .behind || status == .unanswered && !hasTimedOut
        }
    }
}

extension StateHandle {
    /// Returns once ``ClusterPermissions`` would know of a revert. A leader task that deletes or rotates by a schedule
    /// calls it first.
    package func waitForRevertChecks() async {
        while !Task.isCancelled, store.revertChecks.areOpen(in: store) { await sleep(.milliseconds(250)) }
    }
}
