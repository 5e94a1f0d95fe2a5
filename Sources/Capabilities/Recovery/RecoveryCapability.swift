package import API
package import ArgumentParser
internal import Backups
package import Operator
package import State
internal import Telemetry

/// Takes a cluster on from an older state: after a restore, a revert, a salvage or the loss of a majority. `RecoveryFacts`
/// makes the decisions. The rows belong to the modules whose work they hold back.
package struct RecoveryCapability<Main: Program>: SimpleCapability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [OperatorResume.self] }
    package static var adminRoutes: [AdminRoute<Self>] {
        [
            AdminRoute(ResumeRequest.self) { try await $1.answer(on: $0.node, with: $0.backup()) },
            AdminRoute(RotationRequest.self) { try await $1.answer(on: $0.node) },
        ]
    }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    private func backup() throws -> BackupWitness { try node.capability(BackupsCapability<Main>.self).witness }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}
