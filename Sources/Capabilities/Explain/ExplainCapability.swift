package import API
package import ArgumentParser
package import Operator
internal import Processes
package import State

/// Explains why a call is allowed or refused, and what would change that.
package struct ExplainCapability: SimpleCapability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] {
        [
            .adminQueries(ExplainAccess.self).servingFailover(), .adminQueries(ListSecretAccess.self),
            .conclavePermissionCheck, .requestableNames, .accessComparison,
        ]
    }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { ExplainFindingCode.allCases }
    package static var limits: [LimitSection] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }

    package static var adminRequests: [any AdminRequest.Type] {
        [ListSecretAccess.adminRequest, ExplainAccessRequest.self]
    }

    private let denyFindings: DenyFindings

    package init(on node: NodeContext) {
        denyFindings = DenyFindings(on: node)
    }

    package func makeComponents() -> [any Component] {
        [
            ResourceFindings<Self>(codes: ExplainFindingCode.allCases) { [denyFindings] _ in try denyFindings.all() },
            RestoreComparer(),
        ]
    }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { try await runBlocking { try denyFindings.all() } }
    package func close() async {}
}
