internal import Synchronization

/// Whether a node knows of damage in its own files. Whoever meets damage says so; only a check of all files takes that back.
///
/// Safe from any thread.
package final class KnownDamage: Sendable {
    private struct State {
        var isKnown = false
        var isNotedSinceCheckBegan = false
        var isCheckWanted = true
        var acceptedLosses: Set<UInt64> = []
    }

    private let state = Mutex(State())

    package var isKnown: Bool { state.withLock { $0.isKnown } }
    /// True before the first check, too.
    package var isCheckWanted: Bool { state.withLock { $0.isCheckWanted } }
    /// The first record of each loss that an operator has accepted. Empty before the first check has ended.
    var acceptedLosses: Set<UInt64> { state.withLock { $0.acceptedLosses } }

    package func noteAccepted(lossesAt records: [UInt64]) { state.withLock { $0.acceptedLosses.formUnion(records) } }

    package func beginCheck() { state.withLock { ($0.isCheckWanted, $0.isNotedSinceCheckBegan) = (false, false) } }

    /// Damage that was met meanwhile may lie in a file which the check had passed.
    package func endCheck(foundDamage: Bool) { state.withLock { $0.isKnown = foundDamage || $0.isNotedSinceCheckBegan } }

    func note() { state.withLock { ($0.isKnown, $0.isNotedSinceCheckBegan) = (true, true) } }
    func askForCheck() { state.withLock { $0.isCheckWanted = true } }
}

extension Trail {
    /// Call it wherever damage is met in this node's own files.
    package func noteDamage() { damage.note() }

    /// Has all files checked soon: after a repair.
    package func askForCheck() { damage.askForCheck() }
}
