package import Replicas

extension ParameterReplicaCommand: DeliveryCommand {
    package var deliveredChanges: [(resource: ReplicatedResource, attribution: ChangeAttribution?)] {
        guard case .deliver(_, _, let copies) = self else { return [] }
        return copies.map { ($0.resource, $0.attribution) }
    }
}
