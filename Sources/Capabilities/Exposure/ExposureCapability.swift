package import API
package import ArgumentParser
package import Operator
internal import Processes
internal import Rotation
package import State
internal import Synchronization

/// Finds the values that have to be changed: those that have leaked, and those that a person still knows.
package struct ExposureCapability: SimpleCapability {
    package static var stateDescription: StateDescription {
        StateDescription(
            commands: [UnrotatedValueCommand.self, PutLoginHolders.self], tables: [.unrotatedValues],
            rows: [UnrotatedValue.self, LoginHolders.self], observers: [MissedApprovalsObserver()],
            salvage: {
                $0.reportLostRows(
                    of: $0.store.tables[.unrotatedValues], content: "findings of values that were not rotated")
            },
            comparisonRules: [
                .decoding(UnrotatedValue.self) { _, value, _ in
                    RowSummary(type: "exposed-value", name: value.arn, uniqueID: value.requestID)
                },
                .exempt(LoginHolders.self, because: "the leader derives it from the grants"),
            ])
    }
    package static var services: [Service] { [.adminQueries(DescribePerson.self, ListExposedValues.self)] }
    package static var auditActions: [any DocumentedAuditAction] { ExposureAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { ExposureFindingCode.allCases + CopyFindingCode.allCases }
    package static var limits: [LimitSection] { ExposureLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [FindValueCommand.self] }

    package static var adminRequests: [any AdminRequest.Type] {
        [
            DescribePerson.adminRequest, ListExposedValues.adminRequest, FindValueRequest.self,
            EndApprovedAccessRequest.self, RemovePersonalGrantsRequest.self, RotateExposedSecretRequest.self,
            GetRotationProgressRequest.self, GetRotationObstaclesRequest.self,
        ]
    }

    private let node: NodeContext
    private let personalLogins: PersonalLoginList
    private let loginUses: LoginUseIndex

    package init(on node: NodeContext) {
        self.node = node
        personalLogins = PersonalLoginList(store: node.store)
        loginUses = LoginUseIndex(store: node.store)
    }

    package func makeComponents() -> [any Component] {
        let codes: [any FindingCode] =
            ExposureFindingCode.allCases + [
                CopyFindingCode.rotationHasCopies, CopyFindingCode.rotationHeld, RotationFindingCode.rotationLockout,
            ]
        return [
            ResourceFindings<Self>(codes: codes) { [store = node.store, loginUses] in
                try UnrotatedValue.findings($0, in: store) + loginUses.findings(in: $0)
            },
            loginUses, StaleReaders(node: node),
            PersonalLoginGuard(list: personalLogins),
        ]
    }

    package func serve(_ services: Services) -> [any LeaderTask] {
        loginUses.services.withLock { $0 = services }
        return [
            RotationAfterAccess(node: node, services: services, personalLogins: personalLogins),
            RotationAfterLostRight(node: node, services: services, list: personalLogins),
        ]
    }
    package func addMetrics(to page: inout MetricsPage) {}

    package func findings() async throws -> [Finding] {
        await loginUses.refreshHolds()
        return try await runBlocking { [store = node.store, loginUses] in
            try UnrotatedValue.findings(.summary, in: store) + loginUses.findings(in: .summary)
        }
    }

    package func close() async { loginUses.services.withLock { $0 = nil } }
}
