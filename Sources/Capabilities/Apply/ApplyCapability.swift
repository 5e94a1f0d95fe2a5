package import API
package import ArgumentParser
package import Operator
package import State

/// Makes a cluster match a file. Each item records the files that manage it.
package struct ApplyCapability: SimpleCapability {
    package static var stateDescription: StateDescription {
        StateDescription(
            commands: [SetAppliedSection.self], rows: [AppliedSection.self],
            comparisonRules: [.exempt(AppliedSection.self, because: "the settings that it describes are compared")])
    }
    package static var services: [Service] { [.apply] }
    package static var auditActions: [any DocumentedAuditAction] { ApplyAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { ApplyLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [ApplyCommand.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] {
        [
            DescribeNodeStateRequest.self, PlanGrantsRequest.self, CheckPatternRequest.self, ChangeGrantRequest.self,
            ChangeRevocationRequest.self, SetManagedByRequest.self, RecordAppliedRequest.self,
            ConfirmGrantsRequest.self,
        ]
    }

    package init(on node: NodeContext) {}

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}
