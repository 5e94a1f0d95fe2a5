package import Raft
internal import Synchronization

/// What this node has heard from the other side of a `cluster recover`, apart from what its state records (regions.md
/// R34). The node's links write it, and findings and commands read it. Not replicated. Thread-safe.
package final class RecoveryContact: Sendable {
    package struct Facts: Sendable {
        /// The survivor of the recovery for which this node refuses clients.
        package var survivor: NodeID?
        /// That survivor, also after the operator has overruled its recovery.
        package var departedNode: NodeID?
        /// When the recovered cluster last claimed this cluster's place.
        package var claimedAt: ContinuousClock.Instant?
        /// Whether this node has had a majority since it was told.
        package var hasMajority = false
        /// The time of this node's first change that the survivor lacked, if the log shows it.
        package var firstOwnChangeAt: Timestamp?
        /// Set by `operator resume`, and cleared by the links once they have stored it.
        package var isOverruleRequested = false
        /// On the recovered side, the reports that are not in the log yet.
        package var unrecorded: ReturnedMembers?
    }

    private let state = Mutex(Facts())

    package var facts: Facts { state.withLock { $0 } }

    package func update(_ change: (inout Facts) -> Void) { state.withLock { change(&$0) } }
}
