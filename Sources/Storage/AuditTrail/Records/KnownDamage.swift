internal import Synchronization

/// Tracks whether a node's own trail files are known to be damaged. Any code that encounters damage sets the flag; only
/// a check of all files clears it.
///
/// Thread-safe.
package final class KnownDamage: Sendable {
    private struct State {
        var isKnown = false
        var isReportedSinceCheckBegan = false
        var isCheckDue = true
    }

    private let state = Mutex(State())

    package var isKnown: Bool { state.withLock { $0.isKnown } }
    /// Whether a check of all files is due. Also true before the first check.
    package var isCheckDue: Bool { state.withLock { $0.isCheckDue } }

    package func beginCheck() {
        state.withLock {
            $0.isCheckDue = false
            $0.isReportedSinceCheckBegan = false
        }
    }

    /// Damage reported during the check stays known, since it may be in a file that the check had already passed.
    package func endCheck(foundDamage: Bool) {
        state.withLock { $0.isKnown = foundDamage || $0.isReportedSinceCheckBegan }
    }

    func report() {
        state.withLock {
            $0.isKnown = true
            $0.isReportedSinceCheckBegan = true
        }
    }
    func requestCheck() { state.withLock { $0.isCheckDue = true } }
}

extension Trail {
    /// Call whenever damage is encountered in this node's own files.
    package func reportDamage() { damage.report() }

    /// Schedules a check of all files, for use after a repair.
    package func requestCheck() { damage.requestCheck() }
}
