internal import API
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Keyring
internal import Node
internal import Operator
internal import Providers
internal import State

/// Enables sign-in, or replaces its settings. A new issuer or client ends all sessions.
struct EnableSignInRequest: AdminRequest {
    struct Answer: Codable {
        let redirectUrl: String
        /// The number of ended sessions, which belonged to the previous issuer or client.
        let endedSessions: Int
        /// If the issuer is new, warns about grants that name a different issuer.
        let warning: String?
        /// How the change may admit more people; nil if it does not.
        let wideningWarnings: [String]?
    }

    let settings: SignInSettings
    let clientSecret: String?
    let connection: ProviderConnectionSettings
    /// Skips the test of a new issuer or client.
    let isForced: Bool

    enum CodingKeys: String, CodingKey { case settings = "_0", clientSecret, connection = "_2", isForced }

    static let path = ["signIn", "_0", "enable"]
    /// Changing the issuer or the client ends the sessions of the old one.
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        var fields = AuditFields(
            .write, SignInAuditAction.enableSignIn,
            ["hosts": connection.hosts.isEmpty ? nil : connection.hosts.joined(separator: " ")])
        fields.add(.parameters, String(decoding: JSONText.bytes(settings), as: UTF8.self))
        return fields
    }

    func answer(on node: NodeContext) async throws -> Answer {
        let services = try await node.caughtUpServices()
        let store = node.store
        let sessionCount = try node.signedInPeople().count
        let providers = services.state.component(IdentityProviders.self)
        try settings.validate(allowsShortSessions: services.allowsShortSchedules)
        let wrappedSecret = clientSecret.map {
            store.keyring.wrapCredential(
                SecretBytes(copying: $0.utf8.span.bytes), accessKeyID: StoredSignInSettings.secretID, account: "")
        }
        let previousSettings = try store.signIn.settings()
        if let previousSettings, !previousSettings.isSameClient(as: settings), !isForced {
            try await verifyProvider(services)
        }
        let endedCount = previousSettings?.isSameClient(as: settings) == false ? sessionCount : 0
        let warning =
            previousSettings?.issuer == settings.issuer
            ? nil : try GrantSummary(issuer: settings.issuer, services).warning
        try await providers.allowForSignIn(settings.issuer, connection)
        try await node.proposeAndPropagate(
            .configure(StoredSignInSettings(settings: settings, wrappedSecret: wrappedSecret)))
        try await providers.removeUnusedSignInRules(except: settings.issuer, services.identities)
        let widening = previousSettings.map(settings.wideningWarnings(since:)) ?? []
        return Answer(
            redirectUrl: settings.redirectURL, endedSessions: endedCount, warning: warning,
            wideningWarnings: widening.isEmpty ? nil : widening)
    }

    /// Throws unless the issuer's discovery works and the issuer accepts the client. An issuer that is already allowed
    /// is contacted under its existing rule, which a failed test must not change.
    private func verifyProvider(_ services: Services) async throws {
        let providers = services.state.component(IdentityProviders.self)
        let issuer = settings.issuer
        if try !providers.allows(issuer) { try await providers.allowForSignIn(issuer, connection) }
        var failure: String?
        do {
            let discovery = try await providers.refresh(issuer).discovery
            failure = discovery.flatMap { CheckSignInRequest.issuerMismatch(of: issuer, by: $0) }.map {
                "issuer fails: \($0)"
            }
        } catch {
            failure = "issuer fails: \(CheckSignInRequest.discoveryFailureMessage(on: error))"
        }
        if failure == nil {
            let relyingParty = RelyingParty(
                settings: settings, services: services, secretSource: .explicit(clientSecret))
            let check = await CheckSignInRequest.checkClient(relyingParty, try await providers.discovery(of: issuer))
            if check.result == .failed { failure = "client fails: \(check.detail)" }
        }
        guard let failure else { return }
        try await providers.removeUnusedSignInRules(
            except: try services.state.store.signIn.settings()?.issuer, services.identities)
        throw CommandFailure(
            "the settings and sessions are kept, because the new \(failure.asOneLine) (--force skips this test)")
    }
}
