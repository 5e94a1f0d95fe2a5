package import LMDB

/// An event during a command, at which other capabilities may need to check or update their own rows.
package enum StateEvent: Sendable {
    /// The identities of the mutation's account are about to change, other than in their last-used times. Nothing is
    /// written yet, so an observer may refuse.
    case accountWillChange
    /// The mutation's account was created, or its identities or root keys have changed.
    case accountChanged
    /// Unused tokens that would admit an unauthenticated party must be revoked.
    case unusedTokensRevoked
    /// The state was restored from a snapshot, and the original cluster may still be running.
    /// ``refounded(isRestored:)`` follows.
    case restored
    /// The cluster now consists of a single node, after a restore or the loss of a quorum.
    case refounded(isRestored: Bool)
    /// The cluster has found that it started from older disks, and has become a copy. See ``RevertRecord``.
    case reverted
    /// The cluster has learned that a recovery gave up its nodes, and has become a superseded one.
    case superseded
    /// The cluster has begun to follow a region that took over from it, and has missed what happened there meanwhile.
    /// Since ``FeatureLevel/v0_13``.
    case rejoined
    /// The cluster takes over from a region that is lost. Since ``FeatureLevel/v0_13``.
    case promoted
}

/// Keeps a capability's rows consistent with the kernel's.
package protocol StateObserver: Sendable {
    /// Runs as part of `apply`, so it must follow the same rules, such as determinism.
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// Removes a newly restored state's ability to act as the original cluster; see
    /// ``StateStore/separateFromOriginal()``.
    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws
}

extension Transition {
    package mutating func notifyObservers(_ event: StateEvent, in txn: inout WriteTransaction) throws {
        for observer in store.schema.observers { try observer.handle(event, in: &self, &txn) }
    }
}
