internal import Replicas
internal import Secrets
internal import State

/// Decides which existing secrets a replica with `ForceOverwriteReplicaSecret` may overwrite in its region.
/// `OverwriteAuthorizer` evaluates the policies.
extension LocalClusterContext {
    /// - Parameter conflictingSecret: The secret that has the same name in the replica's region; nil if the name is
    ///   free.
    func authorizeOverwrite(_ forcedDelivery: PendingDelivery, by conflictingSecret: SecretAccessAttributes?) throws
        -> PendingDelivery
    {
        var delivery = forcedDelivery
        if let conflictingSecret, let requester = forcedDelivery.requester,
            try overwriteAuthorizer?.allows(requester, toOverwrite: conflictingSecret) == true
        {
            delivery.allowOverwrite(of: conflictingSecret)
        } else {
            delivery.cancelOverwrite(conflictingSecret == nil ? nil : .overwriteDenied)
        }
        return delivery
    }

    /// Authorizes an overwrite in a region whose release cannot report the conflicting secret. Only the account's root
    /// may overwrite, since any other caller could be denied by a policy there.
    func authorizeOverwriteIfRoot(_ pending: PendingDelivery) -> PendingDelivery {
        guard let requester = pending.requester else { return pending }
        var delivery = pending
        if overwriteAuthorizer?.isRoot(requester, of: pending.copy.account) == true {
            delivery.allowOverwrite(of: nil)
        } else {
            delivery.cancelOverwrite(.overwriteUndecided)
        }
        return delivery
    }
}
