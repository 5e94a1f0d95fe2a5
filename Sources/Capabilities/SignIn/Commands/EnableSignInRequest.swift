internal import API
internal import AuditRecords
internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Keyring
internal import Node
internal import Operator
internal import Providers
internal import State

/// Enables sign-in, or replaces all its settings. A new issuer or client ends all sessions.
struct EnableSignInRequest: AdminRequest {
    struct Answer: Codable {
        let redirectUrl: String
        /// The number of ended sessions, which belonged to the previous issuer or client.
        let endedSessions: Int
        /// If the issuer is new, warns about grants that name a different issuer.
        let warning: String?
        /// Nil from a node of 0.13.0.
        let terms: Terms?
    }

    /// What is in force afterwards.
    struct Terms: Codable {
        let settings: SignInSettings
        let hasClientSecret: Bool
        /// Allowed in addition to the issuer's own.
        let hosts: [String]
        let hasCa: Bool
    }

    /// What stays as it is stored, since the request cannot state it.
    struct Kept {
        var clientSecret = false
        var hosts = false
        var ca = false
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
        var fields = AuditFields(.write, SignInAuditAction.enableSignIn)
        addTerms(to: &fields)
        return fields
    }

    func addTerms(to fields: inout AuditFields) {
        fields.add(details: ["hosts": connection.hosts.ifGiven?.joined(separator: " ")])
        fields.add(.parameters, String(decoding: JSONText.bytes(settings), as: UTF8.self))
    }

    func answer(on node: NodeContext) async throws -> Answer {
        try await node.member.stateHandle.merging {
            try await replace(try node.store.get(StoredSignInSettings.key), keeping: Kept(), on: node)
        }
    }

    /// - Throws: ``TermsChanged`` unless `previous` is still stored.
    func replace(_ previous: StoredSignInSettings?, keeping kept: Kept, on node: NodeContext) async throws -> Answer {
        let services = try node.services()
        let keyring = node.store.keyring
        let sessionCount = try node.signedInPeople().count
        let providers = services.state.component(IdentityProviders.self)
        try settings.validate(allowsShortSessions: services.allowsShortSchedules)
        let secretID = StoredSignInSettings.secretID
        // A kept secret is wrapped again, since a key rotation may have begun.
        let secret =
            try kept.clientSecret
            ? previous?.wrappedSecret.map {
                try keyring.unwrapCredential($0.span.bytes, accessKeyID: secretID, account: "")
            } : clientSecret.map { SecretBytes(copying: $0.utf8.span.bytes) }
        let stored = StoredSignInSettings(
            settings: settings,
            wrappedSecret: secret.map { keyring.wrapCredential($0, accessKeyID: secretID, account: "") })
        let changesClient = previous?.settings.isSameClient(as: settings) == false
        if changesClient, !isForced { try await verifyProvider(services) }
        let warning =
            previous?.settings.issuer == settings.issuer
            ? nil : try GrantSummary(issuer: settings.issuer, services).warning
        try await providers.allowForSignIn(settings.issuer, connection, keepsHosts: kept.hosts, keepsCA: kept.ca)
        let outcome = try await services.stateHandle.proposeAndWait(
            Command(SignInCommand.configure(stored)), mergedWith: previous?.encoded)
        guard outcome == .done else { throw CommandFailure("nothing was changed (\(outcome)); run the command again") }
        try await node.waitForPropagation()
        try await providers.removeUnusedSignInRules(except: settings.issuer, services.identities)
        let allowed = try providers.connection(of: settings.issuer)?.settings
        return Answer(
            redirectUrl: settings.redirectURL, endedSessions: changesClient ? sessionCount : 0, warning: warning,
            terms: Terms(
                settings: settings, hasClientSecret: secret != nil, hosts: allowed?.hosts ?? [],
                hasCa: allowed?.authorities != nil))
    }

    /// Throws unless the issuer's discovery works and the issuer accepts the client. An issuer that is already allowed
    /// is contacted under its existing rule, which a failed test must not change.
    private func verifyProvider(_ services: Services) async throws {
        let providers = services.state.component(IdentityProviders.self)
        let issuer = settings.issuer
        if try !providers.allows(issuer) {
            try await providers.allowForSignIn(issuer, connection, keepsHosts: false, keepsCA: false)
        }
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
