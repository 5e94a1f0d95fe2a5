package import API
package import ArgumentParser
package import Operator
package import State

/// Finds the values that have to be changed: those that have leaked, and those that a person still knows.
package struct ExposureCapability: SimpleCapability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { ExposureAuditAction.allCases }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [FindValueCommand.self] }

    package static var adminRoutes: [AdminRoute<Self>] {
        [AdminRoute(FindValueRequest.self) { try await $1.answer(on: $0.node) }]
    }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}
