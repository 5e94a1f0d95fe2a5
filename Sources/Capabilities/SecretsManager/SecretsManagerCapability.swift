package import API
package import ArgumentParser
package import Operator
internal import Secrets
package import State

/// The API of AWS Secrets Manager.
package struct SecretsManagerCapability: SimpleCapability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [.secretsManager, .conclaveSearch] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { SecretsManagerLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }

    package func addMetrics(to page: inout MetricsPage) {
        // AWS's two metrics of Secrets Manager, with their dimensions (lambda-cloudtrail-ssm-api.md section 8).
        func dimensions(_ type: String, _ resource: String) -> [(String, String)] {
            [("class", "None"), ("resource", resource), ("service", "Secrets Manager"), ("type", type)]
        }
        page.add(
            "aws_usage_call_count_total", .counter, "CallCount of AWS/Usage: calls of an operation at this node.",
            node.counters.calls(of: .secretsManager).map { (labels: dimensions("API", $0.operation), value: $0.count) })
        guard let count = try? node.store.secrets.count() else { return }
        page.add(
            "aws_secretsmanager_resource_count_maximum", .gauge,
            "ResourceCount of AWS/SecretsManager: the secrets of the cluster.",
            [(labels: dimensions("Resource", "SecretCount"), value: count)])
    }

    package func findings() async throws -> [Finding] { [] }

    package func close() async {}
}
