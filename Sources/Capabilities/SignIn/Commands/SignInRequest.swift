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

/// What the operator's commands of `conclave sign-in` ask of a running node.
enum SignInRequest: AdminRequest {
    /// The body is an ``Enabled``.
    case enable(SignInSettings, clientSecret: String?, ProviderReach, isForced: Bool)
    /// The body is an ``Ended``, as for `end`.
    case disable
    case end(person: String)

    struct Enabled: Codable {
        let redirectUrl: String
        /// Those of the issuer or client before.
        let endedSessions: Int
        /// Of grants that name another issuer, if the issuer is new.
        let warning: String?
    }

    struct Ended: Codable {
        let endedSessions: Int
        /// They have sessions of their own.
        let otherRegions: [String]
        /// Of people who have sessions, if the name matches nobody and is near theirs.
        var similarNames: [String]?
        /// The session names of those who were meant.
        var people: [String]?
    }

    static var envelope: String? { "signIn" }
    var patienceSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .enable(let settings, _, let reach, _):
            var fields = AuditFields(.write, "EnableSignIn", ["hosts": reach.hosts.isEmpty ? nil : reach.hosts.joined(separator: " ")])
            fields.add(.parameters, String(decoding: JSONText.bytes(settings), as: UTF8.self))
            return fields
        case .disable: return AuditFields(.write, "DisableSignIn")
        case .end(let person): return AuditFields(.write, "EndSignInSessions", ["person": person])
        }
    }

    func answer(on node: NodeContext) async throws -> AdminHandler.Answer {
        let (services, store) = (try node.services(), node.store)
        try await services.handle.catchUpUnlessStalled()
        let sessions = try store.signIns(at: services.now()) { _ in true }
        let providers = services.state.component(IdentityProviders.self)
        let regions = try store.pairedClusters().map(\.name)
        switch self {
        case .enable(let settings, let secret, let reach, let isForced):
            try settings.check(takesShortSessions: services.takesShortSchedules)
            let wrapped = secret.map {
                store.keyring.wrapCredential(SecretBytes(copying: $0.utf8.span.bytes), accessKeyID: StoredSettings.secretID, account: "")
            }
            let former = try store.signInSettings()
            if let former, !former.isSameClient(as: settings), !isForced { try await Self.tryOut(settings, secret: secret, reach, services) }
            let endedCount = former?.isSameClient(as: settings) == false ? sessions.count : 0
            let warning = former?.issuer == settings.issuer ? nil : try GrantSurvey(issuer: settings.issuer, services).warning
            try await providers.allowForSignIn(settings.issuer, reach)
            try await change(.configure(StoredSettings(settings: settings, wrappedSecret: wrapped)), on: node)
            try await providers.releaseSignInIssuers(except: settings.issuer, services.identities)
            return AdminHandler.Answer(json: Enabled(redirectUrl: settings.redirectURL, endedSessions: endedCount, warning: warning))
        case .disable:
            if try store.signInSettings() != nil { try await change(.configure(nil), on: node) }
            try await providers.releaseSignInIssuers(except: nil, services.identities)
            return AdminHandler.Answer(json: Ended(endedSessions: sessions.count, otherRegions: regions))
        case .end(let name):
            guard (1...255).contains(name.utf8.count) else { throw OperatorError("name the person as 'conclave sign-in sessions' shows them") }
            if try store.signInSettings() != nil { try await change(.endPerson(name), on: node) }
            let people = sessions.map(\.person).filter { $0.isCalled(name) }
            let subjects = Set(people.map(\.subject))
            // Until the upgrade is finished, `apply` knows only the verified names.
            if try store.level() < .v0_10 { for subject in subjects { try await change(.endPerson(subject), on: node) } }
            var ended = Ended(endedSessions: sessions.count { subjects.contains($0.person.subject) }, otherRegions: regions)
            ended.people = Set(people.map(\.name)).sorted()
            if subjects.isEmpty { ended.similarNames = try store.signInNames(near: name, in: nil, at: services.now()) }
            return AdminHandler.Answer(json: ended)
        }
    }

    /// Throws unless the issuer's discovery works, and it accepts the client. An issuer that is allowed already is asked by its rule, which a
    /// refusal must not change.
    private static func tryOut(_ settings: SignInSettings, secret: String?, _ reach: ProviderReach, _ services: Services) async throws {
        let (providers, issuer) = (services.state.component(IdentityProviders.self), settings.issuer)
        if try !providers.allows(issuer) { try await providers.allowForSignIn(issuer, reach) }
        var failure: String?
        do {
            let discovery = try await providers.refresh(issuer).discovery
            failure = discovery.flatMap { CheckSignIn.misspelling(of: issuer, by: $0) }.map { "issuer fails: \($0)" }
        } catch {
            failure = "issuer fails: \(CheckSignIn.advice(on: error))"
        }
        if failure == nil {
            let party = RelyingParty(settings: settings, services: services, secret: .given(secret))
            let check = await CheckSignIn.client(party, try await providers.discovery(of: issuer))
            if check.result == .failed { failure = "client fails: \(check.detail)" }
        }
        guard let failure else { return }
        try await providers.releaseSignInIssuers(except: try services.state.store.signInSettings()?.issuer, services.identities)
        throw OperatorError("the settings and sessions are kept, because the new \(failure.asOneLine) (--force skips this test)")
    }

    /// Returns when every node that answers has applied the command, so that not even a stale read goes by the state before.
    private func change(_ command: SignInCommand, on node: NodeContext) async throws {
        let outcome = try await node.member.change(Command(command))
        guard outcome == .done else { throw OperatorError("nothing was changed (\(outcome)); run the command again") }
        if let obstacle = try await node.spread() { throw OperatorError(obstacle) }
    }
}
