internal import Secrets
internal import State

/// A command that may apply another region's changes to secrets or parameters.
package protocol DeliveryCommand {
    /// One element for each copy. The attribution is nil if the sender has none.
    var deliveredChanges: [(resource: ReplicatedResource, attribution: ChangeAttribution?)] { get }
}

extension RegionCommand: DeliveryCommand {
    package var deliveredChanges: [(resource: ReplicatedResource, attribution: ChangeAttribution?)] {
        guard case .deliver(_, _, let copies) = self else { return [] }
        return copies.map {
            (.secret(SecretKey(account: $0.account, name: $0.secret.name), $0.secret.suffix), $0.attribution)
        }
    }
}
