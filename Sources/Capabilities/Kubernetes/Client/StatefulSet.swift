/// The fields of the release's StatefulSet that nodes read.
struct StatefulSet: Decodable, Sendable {
    struct Metadata: Decodable, Sendable {
        let annotations: [String: String]?
        /// Increases with each change of the spec, and so identifies one scale-down. A template has none.
        let generation: Int?
    }

    struct Template: Decodable, Sendable { let metadata: Metadata }

    struct Spec: Decodable, Sendable {
        let replicas: Int
        let template: Template
    }

    let metadata: Metadata
    let spec: Spec

    /// The desired number of nodes. Nil unless `replicas` was set by the chart: `kubectl scale` only stops pods and
    /// removes no node.
    var nodeCount: Int? {
        spec.replicas > 0 && metadata.annotations?["conclave/nodes"] == "\(spec.replicas)" ? spec.replicas : nil
    }

    /// The ``ChartPlan`` that new pods get.
    var planText: String? { spec.template.metadata.annotations?["conclave/plan"] }
}

extension KubernetesClient {
    func statefulSet() async throws -> StatefulSet { try await read(StatefulSet.self, .statefulSet, plan.name) }
}
