internal import API
internal import AuditRecords
internal import CommandLine
internal import Node
internal import Operator
internal import Providers
internal import State

/// Enables sign-in, or changes the settings that the request names. Nil keeps a setting.
struct UpdateSignInRequest: AdminRequest {
    typealias Answer = EnableSignInRequest.Answer

    enum Term: String, ResettableTerm {
        case scope
        case groupsClaim = "groups-claim"
        case nameClaim = "name-claim"
        case userinfo
        case mfaAmr = "mfa-amr"
        case mfaAcr = "mfa-acr"
        case sessionLimit = "session-limit"
        case allowHost = "allow-host"
        case caFile = "ca-file"
    }

    let issuer: String?
    let clientId: String?
    let clientSecret: String?
    let isPublicClient: Bool
    let publicUrl: String?
    let scopes: [String]?
    let groupsClaim: String?
    let nameClaim: String?
    let asksUserinfo: Bool?
    let mfaAmr: [String]?
    let mfaAcr: [String]?
    let sessionSeconds: Int?
    let connection: ProviderConnectionSettings
    let resets: Resets<Term>
    let isForced: Bool

    static let path = ["signIn", "_0", "update"]
    /// Changing the issuer or the client ends the sessions of the old one.
    static let impact = AdminImpact.intended
    /// ``answer(on:)`` adds the merged settings.
    var auditFields: AuditFields? { AuditFields(.write, SignInAuditAction.enableSignIn) }

    private var namesSecret: Bool { clientSecret != nil || isPublicClient }

    func answer(on node: NodeContext) async throws -> Answer {
        var merged: EnableSignInRequest?
        defer { AuditRecordBuilder.current?.add { merged?.addTerms(to: &$0) } }
        return try await node.member.stateHandle.merging {
            let previous = try node.store.get(StoredSignInSettings.key)
            let request = try request(keeping: previous?.settings)
            merged = request
            try checkResets(ofIssuer: request.settings.issuer, on: node)
            let kept = EnableSignInRequest.Kept(
                clientSecret: !namesSecret, hosts: connection.hosts.isEmpty && !resets.contains(.allowHost),
                ca: !resets.contains(.caFile))
            return try await request.replace(previous, keeping: kept, on: node)
        }
    }

    /// A client belongs to its issuer, and a secret to its client, so neither is kept for another.
    func request(keeping stored: SignInSettings?) throws(CommandFailure) -> EnableSignInRequest {
        let issuer = issuer ?? stored?.issuer
        let clientId = clientId ?? (issuer == stored?.issuer ? stored?.clientId : nil)
        let publicUrl = publicUrl ?? stored?.publicUrl
        let hasSecret = namesSecret || stored != nil && issuer == stored?.issuer && clientId == stored?.clientId
        guard let issuer, let clientId, let publicUrl, hasSecret else {
            let missing = [
                issuer == nil ? "--issuer" : nil, clientId == nil ? "--client-id" : nil,
                publicUrl == nil ? "--public-url" : nil,
                hasSecret ? nil : "either --client-secret-file or --public-client",
            ]
            let cause =
                stored == nil
                ? "sign-in is not enabled yet"
                : issuer == stored?.issuer
                    ? "the stored secret is another client's" : "the stored client is another issuer's"
            throw CommandFailure(
                "nothing was changed, because \(cause); add \(missing.compactMap { $0 }.joined(separator: ", and "))")
        }
        var settings = SignInSettings(issuer: issuer, clientId: clientId, publicUrl: publicUrl)
        func merge<Value>(_ term: Term, _ given: Value?, into setting: WritableKeyPath<SignInSettings, Value>) {
            if let value = resets.value(term, given: given, stored: stored?[keyPath: setting]) {
                settings[keyPath: setting] = value
            }
        }
        merge(.scope, scopes, into: \.scopes)
        merge(.groupsClaim, groupsClaim, into: \.groupsClaim)
        settings.nameClaim = resets.value(.nameClaim, given: nameClaim, stored: stored?.nameClaim)
        merge(.userinfo, asksUserinfo, into: \.asksUserinfo)
        merge(.mfaAmr, mfaAmr, into: \.mfaAmr)
        merge(.mfaAcr, mfaAcr, into: \.mfaAcr)
        merge(.sessionLimit, sessionSeconds, into: \.sessionSeconds)
        return EnableSignInRequest(
            settings: settings, clientSecret: clientSecret, connection: connection, isForced: isForced)
    }

    /// Programs may depend on the hosts and the CA of an issuer that the operator has allowed by itself.
    private func checkResets(ofIssuer issuer: String, on node: NodeContext) throws {
        let providers = try node.services().state.component(IdentityProviders.self)
        guard let term = [Term.allowHost, .caFile].first(where: resets.hasName),
            try providers.connection(of: issuer)?.isOnlyForSignIn == false
        else { return }
        throw CommandFailure(
            "nothing was changed, because the issuer is also allowed for programs; to reset the option for them too, run: "
                + "conclave operator provider allow \(issuer.asShellWord) --reset \(term.rawValue)")
    }
}
