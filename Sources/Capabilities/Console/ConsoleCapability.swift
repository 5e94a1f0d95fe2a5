package import API
package import ArgumentParser
internal import CommandLine
package import Operator
package import State

/// Provides the web console's pages and the operations that they call.
package struct ConsoleCapability: SimpleCapability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [.conclaveCluster] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] {
        let describer = ClusterDescriber { JSONText.bytes(try ClusterDescription(try await node.status(), node.store)) }
        return [describer, ConsoleSite(region: node.store.scope.region)]
    }

    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}
