package import API
package import ArgumentParser
internal import AuditRecords
internal import Logging
internal import Node
package import Operator
package import State

/// Customer-managed keys, served through the AWS KMS API.
package struct KMSCapability: SimpleCapability {
    package static var stateDescription: StateDescription { KMSState.description }
    package static var services: [Service] { [.kms] }
    package static var auditActions: [any DocumentedAuditAction] { KMSAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { KMSLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] {
        [KMSKeyCache(store: node.store, applier: node.member.node.applier)]
    }
    package func serve(_ services: Services) -> [any LeaderTask] { [KeySweeper(logger: node.logger)] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}
