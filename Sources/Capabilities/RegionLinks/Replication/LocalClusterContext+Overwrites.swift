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
}
