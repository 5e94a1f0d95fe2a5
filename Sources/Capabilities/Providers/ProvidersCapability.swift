package import API
package import ArgumentParser
internal import AuditRecords
internal import ByteCodec
internal import ClusterIdentity
internal import Node
package import Operator
package import State
internal import Synchronization

/// The identity providers that nodes may call, and the keys that are fetched from them.
package struct ProvidersCapability: SimpleCapability {
    package static var stateDescription: StateDescription {
        StateDescription(
            commands: [ProviderCommand.self], rows: [ProviderRule.self, ProviderRecord.self],
            comparisonRules: [
                .decoding(ProviderRule.self) { key, rule, _ in
                    let name = String(decoding: key.suffix, as: UTF8.self)
                    return RowSummary(type: "allowed-provider", name: name, attributes: ["settings": rule.encoded])
                },
                .exempt(ProviderRecord.self, because: "the leader fetches the keys again"),
            ])
    }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { ProvidersAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { ProvidersFindingCode.allCases }
    package static var limits: [LimitSection] { ProvidersLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [ProviderCommands.self] }
    package static var adminRequests: [any AdminRequest.Type] {
        [
            ListProvidersRequest.self, AllowProviderRequest.self, UpdateProviderRequest.self,
            RefreshProviderRequest.self, RemoveProviderRequest.self,
        ]
    }

    private let node: NodeContext
    package let providers: IdentityProviders

    package init(on node: NodeContext) {
        self.node = node
        providers = IdentityProviders(handle: node.member.stateHandle, logger: node.logger) {
            try node.capabilities.compactMap { try ($0 as? any IssuerUser)?.issuerInUse() }
        }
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
        try node.store.rows(ProviderRecord.all).compactMap { $0.finding(at: providers.handle.now) }
    }

    /// The allowed issuers, except those that the cluster needs for itself.
    package func clientIssuers() throws -> [String] {
        let ownIssuers = try node.capabilities.compactMap { try ($0 as? any IssuerUser)?.issuerInUse() }
        return try node.store.rows(ProviderRecord.all).map(\.issuer).filter { !ownIssuers.contains($0) }
    }

    package func close() async {}
}

/// A capability that has nodes fetch the keys of an issuer, so that the issuer's rule must stay.
package protocol IssuerUser {
    func issuerInUse() throws -> String?
}
