package import API
package import ArgumentParser
internal import AuditRecords
package import Identities
internal import Node
package import Operator
package import State

/// Lets people request temporary access under a grant, and other people approve it.
package struct AccessRequestsCapability: SimpleCapability {
    package static var operations: [any Operation.Type] {
        [
            ListRequestableAccess.self, CreateAccessRequest.self, ListAccessRequests.self, ApproveAccessRequest.self,
            DenyAccessRequest.self, EndAccessRequest.self, DescribeOwnAccess.self,
        ]
    }

    package static var stateDescription: StateDescription {
        StateDescription(
            commands: [AccessRequestCommand.self], refusals: [AccessRequestFailure.self], tables: [.accessRequests],
            rows: [AccessRequestRecord.self], observers: [RefoundingObserver()],
            salvage: { $0.reportLostRows(of: $0.store.tables[.accessRequests], content: "access requests") },
            comparisonRules: [.exempt(AccessRequestRecord.self, because: "a restore ends all requests")])
    }

    package static var services: [Service] {
        [
            Service(
                name: "conclave", format: .json(targetPrefix: "Conclave."), operations: operations,
                writeMode: .afterBarrier, answersWritesEarly: true,
                recordedParameters: RecordedParameters("Right Pattern DurationSeconds Reason Approvers IncludeEnded"),
                secretMembers: [], requiredComponents: [StoredApprovals.self]
            ).servingFailover()
        ]
    }

    package static var auditActions: [any DocumentedAuditAction] { AccessRequestsAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { AccessRequestsLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] { [StoredApprovals(store: node.store)] }

    package func serve(_ services: Services) -> [any LeaderTask] {
        [RequestCloser(identities: services.identities, clock: node.member.node.clock, logger: node.logger)]
    }

    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}

/// The ``Component`` that knows the personal logins, which the end of an approval always rotates.
package protocol PersonalLoginRegistry: Component {
    func hasLogin(matching pattern: SecretPattern, in account: AccountID) throws -> Bool
}

/// Gives the authorizer a person's approved requests.
final class StoredApprovals: ApprovalRegistry {
    private let store: StateStore

    init(store: StateStore) { self.store = store }

    func everySecond() {}

    func approvals(of person: PersonIdentity, in account: AccountID) throws -> [ApprovedAccess] {
        try store.accessRequests.open(of: person, in: account).filter { $0.state == .approved }.map {
            ApprovedAccess(
                requestID: $0.id, grantID: $0.grantID, right: $0.right, pattern: $0.pattern,
                expiresAt: $0.expiresAt.millisecondsSince1970 / 1_000)
        }
    }
}
