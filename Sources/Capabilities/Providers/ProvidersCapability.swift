package import API
package import ArgumentParser
package import AuditRecords
internal import ClusterIdentity
internal import Node
package import Operator
package import State
internal import Synchronization

/// The identity providers that nodes may call, and the keys that are fetched from them.
package struct ProvidersCapability: SimpleCapability {
    package static var stateDescription: StateDescription { StateDescription(commands: [ProviderCommand.self]) }
    package static var services: [Service] { [] }
    package static var auditActions: [any AuditAction] { ProvidersAuditAction.allCases }
    package static var commands: [any ParsableCommand.Type] { [ProviderCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRoutes: [AdminRoute<Self>] {
        [AdminRoute(IssuerRequest.self) { try await $1.answer($0.providers, on: $0.node) }]
    }

    private let node: NodeContext
    private let providers: IdentityProviders

    package init(on node: NodeContext) {
        self.node = node
        providers = IdentityProviders(handle: node.member.stateHandle, logger: node.logger)
        node.member.keyFetcher.setSource { [providers] in try await providers.keys(for: $0) }
    }

    package func makeComponents() -> [any Component] { [providers] }
    package func serve(_ services: Services) -> [any LeaderTask] { [KeyRefresher(providers: providers)] }

    package func addMetrics(to page: inout MetricsPage) {
        let counts = providers.fetchCounts.withLock { $0 }
        page.add(
            "conclave_provider_fetches_total", .counter, "Fetches of identity providers' keys by this node.",
            [([("result", "ok")], counts.succeeded), ([("result", "failed")], counts.failed)])
    }

    package func findings() async throws -> [Finding] {
        let staleKeyFindings = try node.store.providerRecords().compactMap {
            $0.record.finding(at: providers.handle.now)
        }
        guard let podTrust = try node.store.podTrust(), podTrust.usesFetchedKeys, try !providers.allows(podTrust.issuer)
        else {
            return staleKeyFindings
        }
        let podsBlocked = Finding(
            "provider-not-allowed", .warning, subject: "pods",
            text: "No pod can join or replace a lost node: nodes may not fetch the keys of \(podTrust.issuer).",
            advice: "Run 'conclave provider allow' for that issuer, or give its keys to 'conclave cluster pods trust'.")
        return staleKeyFindings + [podsBlocked]
    }

    package func close() async {}
}
