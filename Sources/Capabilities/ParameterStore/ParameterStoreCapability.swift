package import API
package import ArgumentParser
internal import AuditRecords
import Node
package import Operator
import Processes
package import State

/// AWS Systems Manager's Parameter Store: parameters with their versions, labels and policies, and references to
/// secrets.
package struct ParameterStoreCapability<Main: ParameterObserverProvider>: SimpleCapability {
    package static var stateDescription: StateDescription {
        ParameterState.description(observers: Main.parameterObservers)
    }
    package static var services: [Service] { [.parameterStore, .parameterSearch] }
    package static var auditActions: [any DocumentedAuditAction] { ParameterStoreAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { ParameterStoreFindingCode.allCases }
    package static var limits: [LimitSection] { ParameterStoreLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] {
        let findings = ResourceFindings<Self>(codes: ParameterFindings.codes) { [node] in
            try ParameterFindings(store: node.store, now: node.member.node.clock.now, scope: $0).all()
        }
        return [ParameterExplainer(store: node.store), ParameterCiphertexts(store: node.store), findings]
    }

    package func serve(_ services: Services) -> [any LeaderTask] { [PolicyEnforcer(logger: node.logger)] }

    package func addMetrics(to page: inout MetricsPage) {
        // If the counts cannot be read, the findings check reports the error.
        guard let accounts = try? node.store.parameters.counts() else { return }
        let samples = ParameterTier.allCases.map { tier in
            ([("tier", tier.name)], accounts.reduce(0) { $0 + Int($1.counts[tier]) })
        }
        page.add("conclave_parameters", .gauge, "Parameters of all accounts, by tier.", samples)
    }

    package func findings() async throws -> [Finding] {
        let findings = ParameterFindings(store: node.store, now: node.member.node.clock.now)
        // The first query reads the record of every parameter that has a policy, so it may block.
        return try await runBlocking { try findings.all() }
    }

    package func close() async {}
}
