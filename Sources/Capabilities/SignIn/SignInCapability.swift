package import API
package import ArgumentParser
internal import AuditRecords
internal import Node
package import Operator
internal import Providers
package import State
internal import Synchronization

/// Lets people sign in with their company's OpenID Connect provider and get a role session.
package struct SignInCapability: SimpleCapability {
    package static var stateDescription: StateDescription { SignInState.description }
    package static var services: [Service] {
        [
            .adminQueries(DescribeSignIn.self, ListSignInSessions.self).servingFailover(), .consoleSessions,
            .endSignInSessions,
        ]
    }
    package static var auditActions: [any DocumentedAuditAction] { SignInAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { SignInFindingCode.allCases }
    package static var limits: [LimitSection] { SignInLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }

    package static var adminRequests: [any AdminRequest.Type] {
        [
            DescribeSignIn.adminRequest, ListSignInSessions.adminRequest, EnableSignInRequest.self,
            UpdateSignInRequest.self,
            CheckSignInRequest.self, DisableSignInRequest.self, EndSessionsByNameRequest.self,
            EndSessionsBySubjectRequest.self, EndSessionsInRegionsRequest.self,
        ]
    }

    private let node: NodeContext
    private let site: SignInSite

    package init(on node: NodeContext) {
        self.node = node
        site = SignInSite(logger: node.logger)
    }

    package func makeComponents() -> [any Component] { [SignInLookupCache(store: node.store), site] }
    package func serve(_ services: Services) -> [any LeaderTask] {
        [
            SignInSweeper(logger: node.logger),
            GrantSweeper(
                identities: services.identities, clock: node.member.node.clock, trail: node.trail, logger: node.logger),
        ]
    }
    package func addMetrics(to page: inout MetricsPage) { site.addMetrics(to: &page) }

    package func findings() async throws -> [Finding] {
        guard let storedSettings = try node.store.get(StoredSignInSettings.key) else { return [] }
        let settings = storedSettings.settings
        let providers = try node.services().state.component(IdentityProviders.self)
        do throws(ProviderFailure) {
            try providers.checkEndpoints(of: settings.issuer) {
                [$0.tokenEndpoint, settings.asksUserinfo ? $0.userinfoEndpoint : nil]
            }
            return site.failureTracker.withLock { $0.findings(under: storedSettings, at: .now) }
        } catch {
            guard error.kind == .notAllowed else { throw error }
            let advice = "Run 'conclave sign-in enable' again, with --allow-host for each other host of the provider."
            return [
                Finding(
                    ProvidersFindingCode.providerNotAllowed, subject: "sign-in", text: "Nobody can sign in: \(error).",
                    advice: advice)
            ]
        }
    }

    /// Nil while sign-in is disabled.
    package func issuer() throws -> String? { try node.store.get(StoredSignInSettings.key)?.settings.issuer }

    /// Nil while sign-in is disabled.
    package func publicURL() throws -> String? { try node.store.get(StoredSignInSettings.key)?.settings.publicUrl }

    package func close() async {}
}
