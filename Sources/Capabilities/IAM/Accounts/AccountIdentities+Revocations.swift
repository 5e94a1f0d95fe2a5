package import Identities
package import State

extension AccountIdentities {
    /// Records which grants of applied files the pending changes revoke, and which they give again. Call it after every
    /// change by hand, and after the check of the account's size, which must not prevent a revocation.
    ///
    /// - Parameter now: In seconds since 1970.
    package mutating func trackRevocations(
        since old: AccountIdentities, by caller: String, at now: Int64, in store: StateStore
    ) throws {
        liftRevocationsOfRestoredGrants()
        let revocations = newRevocations(since: old, by: caller, at: now)
        guard !revocations.isEmpty, try store.level() >= .v0_12, try store.downstreamClusters(below: .v0_12).isEmpty
        else { return }
        for revocation in revocations { setManagedBy(revocation.managedBy, of: revocation) }
    }
}
