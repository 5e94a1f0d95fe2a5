internal import Secrets
internal import State

/// Decides what forced replicas of this cluster's secrets may overwrite. See `OverwriteAuthorizer`.
extension LocalClusterContext {
    /// - Parameter occupant: The secret that has the same name in the replica's region; nil if the name is free.
    func authorizeOverwrite(_ forced: PendingDelivery, by occupant: SecretProtection?) throws -> PendingDelivery {
        var delivery = forced
        if let occupant, let requester = forced.requester,
            try overwriteAuthorizer?.allows(requester, toOverwrite: occupant) == true
        {
            delivery.allowOverwrite(of: occupant)
        } else {
            delivery.cancelOverwrite(occupant == nil ? nil : .overwriteDenied)
        }
        return delivery
    }

    /// Decides for a region whose release cannot report the secret that has the name. Only the account's root may
    /// overwrite, since any other caller could be denied by a policy there.
    func authorizeBlindOverwrite(_ pending: PendingDelivery) -> PendingDelivery {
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
