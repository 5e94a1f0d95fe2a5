internal import API
internal import Access
internal import AuditRecords
internal import Crypto
internal import Encodings
internal import JSON
internal import Operator
internal import Providers
internal import State

/// Has a node try all that a sign-in needs of the provider. It is no look, because it makes the node call out.
struct CheckSignIn: AdminRequest {
    struct Check: Codable {
        enum Result: String, Codable { case ok, warning, failed }

        let name: String
        let result: Result
        let detail: String
    }

    struct Report: Codable {
        let redirectUrl: String
        let checks: [Check]
    }

    private static let algorithms = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512"]

    static var envelope: String? { "signInCheck" }
    var patienceSeconds: Int { 60 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> AdminHandler.Answer {
        let services = try node.services()
        try await services.handle.catchUpUnlessStalled()
        guard let settings = try node.store.signInSettings() else { throw OperatorError("sign-in is not enabled; run 'conclave sign-in enable'") }
        let grants = try GrantSurvey(issuer: settings.issuer, services)
        let checks = await Self.checks(of: RelyingParty(settings: settings, services: services)) + Self.roles(grants)
        return AdminHandler.Answer(json: Report(redirectUrl: settings.redirectURL, checks: checks))
    }

    private static func checks(of party: RelyingParty) async -> [Check] {
        let (issuer, keys, discovery): (String, JSONWebKeySet, Discovery)
        do {
            issuer = party.settings.issuer
            keys = try await party.providers.refresh(issuer).keys
            discovery = try await party.providers.discovery(of: issuer)
        } catch { return [Check(name: "discovery", result: .failed, detail: advice(on: error))] }
        let flaws = flaws(of: discovery, party)
        let count = keys.keyIDs.count
        var checks = flaws.map { Check(name: "discovery", result: .failed, detail: $0) }
        if flaws.isEmpty { checks.append(Check(name: "discovery", result: .ok, detail: "\(issuer) offers the code flow")) }
        checks.append(Check(name: "keys", result: .ok, detail: count == 1 ? "1 key" : "\(count) keys"))
        checks += settings(party.settings, discovery)
        return flaws.isEmpty ? checks + [await client(party, discovery)] : checks
    }

    /// The sentence for a failed discovery. Only sign-in knows by which option the issuer was given.
    static func advice(on failure: ProviderFailure) -> String {
        failure.description + (failure.description.hasSuffix("/openid-configuration answers with status 404") ? "; check --issuer" : "")
    }

    /// Tokens have the issuer as the provider spells it, and no other spelling is accepted.
    static func misspelling(of issuer: String, by discovery: Discovery) -> String? {
        guard let spelled = discovery.members["issuer"]?.text, spelled != issuer else { return nil }
        return "the provider spells its URL '\(spelled)'; give exactly that as --issuer"
    }

    private static func flaws(of discovery: Discovery, _ party: RelyingParty) -> [String] {
        var flaws = misspelling(of: party.settings.issuer, by: discovery).map { [$0] } ?? []
        if discovery.authorizationEndpoint == nil { flaws.append("the provider names no https URL as authorization_endpoint") }
        let called = [("token_endpoint", discovery.tokenEndpoint), ("userinfo_endpoint", discovery.userinfoEndpoint)]
        for (name, url) in called.prefix(party.settings.asksUserinfo ? 2 : 1) {
            guard let url else {
                flaws.append("the provider names no https URL as \(name)")
                continue
            }
            do { try party.providers.check(url, of: party.settings.issuer) } catch { flaws.append(error.description) }
        }
        let needs = [
            ("response_types_supported", ["code"]), ("code_challenge_methods_supported", ["S256"]),
            ("id_token_signing_alg_values_supported", algorithms),
        ]
        for (name, values) in needs where discovery.list(name)?.contains(where: values.contains) == false {
            flaws.append("the provider's \(name) lacks \(values.joined(separator: " or ")); enable that at the provider")
        }
        return flaws
    }

    /// Only warnings: a provider need not list all that it supports.
    private static func settings(_ settings: SignInSettings, _ discovery: Discovery) -> [Check] {
        let wanted = [("scopes_supported", "--scope", settings.scopes), ("acr_values_supported", "--mfa-acr", settings.mfaAcr)]
        let warnings = wanted.flatMap { name, flag, values in
            values.filter { discovery.list(name)?.contains($0) == false }.map { "the provider's \(name) lacks '\($0)'; check \(flag)" }
        }
        guard warnings.isEmpty else { return warnings.map { Check(name: "settings", result: .warning, detail: $0) } }
        let detail = "scopes \(settings.scopes.joined(separator: " ")); groups from the claim \(settings.groupsClaim)"
        return [Check(name: "settings", result: .ok, detail: detail)]
    }

    /// Redeems an invented code. A provider that accepts the client finds fault with the code alone.
    static func client(_ party: RelyingParty, _ discovery: Discovery) async -> Check {
        let invented = Base64URL.encode(SecureRandom.bytes(32))
        let answer: ProviderAnswer
        do { answer = try await party.redeem(invented, verifier: invented, at: discovery) } catch {
            let refusal = FlowRefusal(error)
            return Check(name: "client", result: .failed, detail: refusal.cause ?? refusal.message)
        }
        guard case let refusal = RelyingParty.refusal(answer), refusal.reason != .expiredCode, let cause = refusal.cause else {
            return Check(name: "client", result: .ok, detail: "the provider does not refuse the client \(party.settings.clientId)")
        }
        if RelyingParty.refusesClient(answer) {
            return Check(name: "client", result: .failed, detail: "\(cause); check --client-id and --client-secret-file")
        }
        let isOAuth = answer.status == 400 && answer.json?["error"] != nil
        return Check(name: "client", result: isOAuth ? .warning : .failed, detail: "\(cause), where invalid_grant is expected; try to sign in")
    }

    private static func roles(_ grants: GrantSurvey) -> [Check] {
        let count = grants.currentCount
        let stale = grants.warning.map { [Check(name: "roles", result: .warning, detail: $0)] }
        guard count > 0 else {
            return stale ?? [Check(name: "roles", result: .warning, detail: "no role admits anybody; run 'conclave sign-in grant'")]
        }
        let detail = "\(count == 1 ? "1 role has" : "\(count) roles have") a trust policy for sign-in"
        return [Check(name: "roles", result: .ok, detail: detail)] + (stale ?? [])
    }
}
