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

/// The admin requests that the `conclave sign-in` commands send to a running node.
enum SignInRequest: AdminRequestEnum {
    /// Enables sign-in, or replaces its settings. The response is an ``EnableResponse``.
    case enable(SignInSettings, clientSecret: String?, ProviderConnectionSettings, isForced: Bool)
    /// Disables sign-in and ends all sessions. The response is an ``EndSessionsResponse``.
    case disable
    /// Ends the sessions of everybody with this name, verified or not. The response is an ``EndSessionsResponse``.
    case end(person: String)
    /// Ends the sessions of the one person with this `sub` claim. The response is an ``EndSessionsResponse``.
    case endBySubject(subject: String)

    struct EnableResponse: Codable {
        let redirectUrl: String
        /// The number of ended sessions, which belonged to the previous issuer or client.
        let endedSessions: Int
        /// If the issuer is new, warns about grants that name a different issuer.
        let warning: String?
        /// How the change may admit more people; nil if it does not.
        let wideningWarnings: [String]?
    }

    struct EndSessionsResponse: Codable {
        let endedSessions: Int
        /// The paired regions, which keep their own sessions.
        let otherRegions: [String]
        /// If the name matches nobody, similar names of people who have sessions.
        var similarNames: [String]?
        /// The session names of the people who matched.
        var people: [String]?
    }

    static var jsonWrapperKey: String? { "signIn" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .enable(let settings, _, let connectionSettings, _):
            var fields = AuditFields(
                .write, SignInAuditAction.enableSignIn,
                ["hosts": connectionSettings.hosts.isEmpty ? nil : connectionSettings.hosts.joined(separator: " ")])
            fields.add(.parameters, String(decoding: JSONText.bytes(settings), as: UTF8.self))
            return fields
        case .disable: return AuditFields(.write, SignInAuditAction.disableSignIn)
        case .end(let person): return AuditFields(.write, operation: EndSignInSessions.name, ["person": person])
        case .endBySubject(let subject):
            return AuditFields(.write, operation: EndSignInSessions.name, ["subject": subject])
        }
    }

    func answer(on node: NodeContext) async throws -> AdminHandler.Response {
        let services = try node.services()
        let store = node.store
        try await services.stateHandle.catchUpUnlessStalled()
        let sessions = try store.signIn.sessions(at: services.now()) { _ in true }
        let providers = services.state.component(IdentityProviders.self)
        let regions = try store.pairedClusters().map(\.name)
        switch self {
        case .enable(let settings, let secret, let connectionSettings, let isForced):
            return AdminHandler.Response(
                json: try await enable(
                    settings, secret: secret, connectionSettings, isForced: isForced, sessionCount: sessions.count,
                    on: node))
        case .disable:
            if try store.signIn.settings() != nil { try await proposeAndPropagate(.configure(nil), on: node) }
            try await providers.removeUnusedSignInRules(except: nil, services.identities)
            return AdminHandler.Response(
                json: EndSessionsResponse(endedSessions: sessions.count, otherRegions: regions))
        case .end(let name):
            return AdminHandler.Response(
                json: try await endSessions(of: name, among: sessions.map(\.person), otherRegions: regions, on: node))
        case .endBySubject(let subject):
            let digest = Person.subjectDigest(ofSubject: subject)
            // Covers accounts without a session too, since the person may be on the role selection page.
            if try store.signIn.settings() != nil {
                try await proposeAndPropagate(.endInAccount(digest), in: try store.accounts(), on: node)
            }
            let count = sessions.count { $0.person.subjectDigest == digest }
            return AdminHandler.Response(json: EndSessionsResponse(endedSessions: count, otherRegions: regions))
        }
    }

    private func enable(
        _ settings: SignInSettings, secret: String?, _ connectionSettings: ProviderConnectionSettings, isForced: Bool,
        sessionCount: Int, on node: NodeContext
    ) async throws -> EnableResponse {
        let services = try node.services()
        let store = node.store
        let providers = services.state.component(IdentityProviders.self)
        try settings.validate(allowsShortSessions: services.allowsShortSchedules)
        let wrappedSecret = secret.map {
            store.keyring.wrapCredential(
                SecretBytes(copying: $0.utf8.span.bytes), accessKeyID: StoredSignInSettings.secretID, account: "")
        }
        let previousSettings = try store.signIn.settings()
        if let previousSettings, !previousSettings.isSameClient(as: settings), !isForced {
            try await Self.verifyProvider(settings, secret: secret, connectionSettings, services)
        }
        let endedCount = previousSettings?.isSameClient(as: settings) == false ? sessionCount : 0
        let warning =
            previousSettings?.issuer == settings.issuer
            ? nil : try GrantSummary(issuer: settings.issuer, services).warning
        try await providers.allowForSignIn(settings.issuer, connectionSettings)
        try await proposeAndPropagate(
            .configure(StoredSignInSettings(settings: settings, wrappedSecret: wrappedSecret)), on: node)
        try await providers.removeUnusedSignInRules(except: settings.issuer, services.identities)
        let widening = previousSettings.map(settings.wideningWarnings(since:)) ?? []
        return EnableResponse(
            redirectUrl: settings.redirectURL, endedSessions: endedCount, warning: warning,
            wideningWarnings: widening.isEmpty ? nil : widening)
    }

    /// - Parameter signedInPeople: The person of each current session.
    private func endSessions(
        of name: String, among signedInPeople: [Person], otherRegions: [String], on node: NodeContext
    ) async throws -> EndSessionsResponse {
        let services = try node.services()
        let store = node.store
        guard (1...255).contains(name.utf8.count) else {
            throw CommandFailure("name the person as 'conclave sign-in sessions' shows them")
        }
        if try store.signIn.settings() != nil { try await proposeAndPropagate(.endPerson(name), on: node) }
        let people = signedInPeople.filter { $0.hasName(name) }
        let subjects = Set(people.map(\.subject))
        // Until the cluster upgrade is finished, `apply` matches only verified names, so the sessions are also
        // ended by each person's `sub` claim.
        if try store.level() < .v0_10 {
            for subject in subjects { try await proposeAndPropagate(.endPerson(subject), on: node) }
        }
        var response = EndSessionsResponse(
            endedSessions: signedInPeople.count { subjects.contains($0.subject) }, otherRegions: otherRegions)
        response.people = Set(people.map(\.name)).sorted()
        if subjects.isEmpty {
            response.similarNames = try store.signIn.names(similarTo: name, in: nil, at: services.now())
        }
        return response
    }

    /// Throws unless the issuer's discovery works and the issuer accepts the client. An issuer that is already allowed
    /// is contacted under its existing rule, which a failed test must not change.
    private static func verifyProvider(
        _ settings: SignInSettings, secret: String?, _ connectionSettings: ProviderConnectionSettings,
        _ services: Services
    ) async throws {
        let providers = services.state.component(IdentityProviders.self)
        let issuer = settings.issuer
        if try !providers.allows(issuer) { try await providers.allowForSignIn(issuer, connectionSettings) }
        var failure: String?
        do {
            let discovery = try await providers.refresh(issuer).discovery
            failure = discovery.flatMap { CheckSignIn.issuerMismatch(of: issuer, by: $0) }.map { "issuer fails: \($0)" }
        } catch {
            failure = "issuer fails: \(CheckSignIn.discoveryFailureMessage(on: error))"
        }
        if failure == nil {
            let relyingParty = RelyingParty(settings: settings, services: services, secretSource: .explicit(secret))
            let check = await CheckSignIn.checkClient(relyingParty, try await providers.discovery(of: issuer))
            if check.result == .failed { failure = "client fails: \(check.detail)" }
        }
        guard let failure else { return }
        try await providers.removeUnusedSignInRules(
            except: try services.state.store.signIn.settings()?.issuer, services.identities)
        throw CommandFailure(
            "the settings and sessions are kept, because the new \(failure.asOneLine) (--force skips this test)")
    }

    /// Returns once every reachable node has applied the command, so that even stale reads see the change.
    ///
    /// - Parameter accounts: The command is proposed once in each.
    private func proposeAndPropagate(
        _ command: SignInCommand, in accounts: [AccountID] = [.nobody], on node: NodeContext
    ) async throws {
        for (index, account) in accounts.enumerated() {
            let outcome = try await node.member.stateHandle.proposeAndWait(Command(command), in: account)
            guard outcome == .done else {
                let result = index == 0 ? "nothing was changed" : "only some accounts were changed"
                throw CommandFailure("\(result) (\(outcome)); run the command again")
            }
        }
        if let problem = try await node.waitForPropagation() { throw CommandFailure(problem) }
    }
}
