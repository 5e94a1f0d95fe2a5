internal import CommandLine
internal import API
internal import Access
internal import AuditRecords
internal import Crypto
internal import Encodings
internal import JSON
internal import Operator
internal import Providers
internal import State

/// Makes a node test everything that sign-in needs from the provider. It is not an admin query, because it makes the
/// node send outbound requests.
struct CheckSignInRequest: AdminRequest {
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

    private static let signingAlgorithms = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512"]

    static let path = ["signInCheck", "_0"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Report {
        let services = try await node.caughtUpServices()
        guard let settings = try node.store.signIn.settings() else {
            throw CommandFailure("sign-in is not enabled; run 'conclave sign-in enable'")
        }
        let grants = try GrantSummary(issuer: settings.issuer, services)
        let checks =
            await Self.checks(of: RelyingParty(settings: settings, services: services), grants)
            + Self.roleChecks(grants)
        return Report(redirectUrl: settings.redirectURL, checks: checks)
    }

    private static func checks(of relyingParty: RelyingParty, _ grants: GrantSummary) async -> [Check] {
        let (issuer, keys, discovery): (String, JSONWebKeySet, DiscoveryDocument)
        do {
            issuer = relyingParty.settings.issuer
            keys = try await relyingParty.providers.refresh(issuer).keys
            discovery = try await relyingParty.providers.discovery(of: issuer)
        } catch { return [Check(name: "discovery", result: .failed, detail: discoveryFailureMessage(on: error))] }
        let problems = discoveryProblems(of: discovery, relyingParty)
        let keyCount = keys.keyIDs.count
        var checks = problems.map { Check(name: "discovery", result: .failed, detail: $0) }
        if problems.isEmpty {
            checks.append(Check(name: "discovery", result: .ok, detail: "\(issuer) offers the code flow"))
        }
        checks.append(Check(name: "keys", result: .ok, detail: keyCount == 1 ? "1 key" : "\(keyCount) keys"))
        checks += settingsChecks(relyingParty.settings, discovery)
        if grants.hasTeamGrants, relyingParty.settings.groupsClaim == "groups",
            !relyingParty.settings.scopes.contains("groups"),
            discovery.stringArray("scopes_supported")?.contains("groups") == true
        {
            let detail = "teams have grants, but the provider's scope groups is not requested; add --scope groups"
            checks.append(Check(name: "settings", result: .warning, detail: detail))
        }
        return problems.isEmpty ? checks + [await checkClient(relyingParty, discovery)] : checks
    }

    /// The message for a failed discovery. The hint is added here, since only sign-in knows which option supplied the
    /// issuer.
    static func discoveryFailureMessage(on failure: ProviderFailure) -> String {
        failure.description + (failure.isDiscoveryNotFound ? "; check --issuer" : "")
    }

    /// Reports a configured issuer that differs from the provider's own spelling. Tokens carry the provider's spelling,
    /// and no other is accepted.
    static func issuerMismatch(of issuer: String, by discovery: DiscoveryDocument) -> String? {
        guard let providerIssuer = discovery.members["issuer"]?.text, providerIssuer != issuer else { return nil }
        return "the provider spells its URL '\(providerIssuer)'; give exactly that as --issuer"
    }

    private static func discoveryProblems(of discovery: DiscoveryDocument, _ relyingParty: RelyingParty) -> [String] {
        var problems = issuerMismatch(of: relyingParty.settings.issuer, by: discovery).map { [$0] } ?? []
        if discovery.authorizationEndpoint == nil {
            problems.append("the provider names no https URL as authorization_endpoint")
        }
        let endpoints = [
            ("token_endpoint", discovery.tokenEndpoint), ("userinfo_endpoint", discovery.userinfoEndpoint),
        ]
        for (name, url) in endpoints.prefix(relyingParty.settings.asksUserinfo ? 2 : 1) {
            guard let url else {
                problems.append("the provider names no https URL as \(name)")
                continue
            }
            do { try relyingParty.providers.checkEndpoint(url, of: relyingParty.settings.issuer) } catch {
                problems.append(error.description)
            }
        }
        let requirements = [
            ("response_types_supported", ["code"]), ("code_challenge_methods_supported", ["S256"]),
            ("id_token_signing_alg_values_supported", signingAlgorithms),
        ]
        for (name, values) in requirements where discovery.stringArray(name)?.contains(where: values.contains) == false
        {
            problems.append(
                "the provider's \(name) lacks \(values.joined(separator: " or ")); enable that at the provider")
        }
        return problems
    }

    /// Produces only warnings, since a provider need not list everything that it supports.
    private static func settingsChecks(_ settings: SignInSettings, _ discovery: DiscoveryDocument) -> [Check] {
        let configuredValues = [
            ("scopes_supported", "--scope", settings.scopes), ("acr_values_supported", "--mfa-acr", settings.mfaAcr),
        ]
        let warnings = configuredValues.flatMap { name, flag, values in
            values.filter { discovery.stringArray(name)?.contains($0) == false }.map {
                "the provider's \(name) lacks '\($0)'; check \(flag)"
            }
        }
        guard warnings.isEmpty else { return warnings.map { Check(name: "settings", result: .warning, detail: $0) } }
        let detail = "scopes \(settings.scopes.joined(separator: " ")); groups from the claim \(settings.groupsClaim)"
        return [Check(name: "settings", result: .ok, detail: detail)]
    }

    /// Tests the client's credentials by redeeming a made-up code. A provider that accepts the client rejects only the
    /// code.
    static func checkClient(_ relyingParty: RelyingParty, _ discovery: DiscoveryDocument) async -> Check {
        let fakeCode = Base64URL.encode(SecureRandom.bytes(32))
        let answer: ProviderResponse
        do { answer = try await relyingParty.redeem(fakeCode, verifier: fakeCode, at: discovery) } catch {
            let refusal = FlowRefusal(error)
            return Check(name: "client", result: .failed, detail: refusal.cause ?? refusal.message)
        }
        guard case let refusal = RelyingParty.refusal(answer), refusal.reason != .expiredCode, let cause = refusal.cause
        else {
            return Check(
                name: "client", result: .ok,
                detail: "the provider does not refuse the client \(relyingParty.settings.clientId)")
        }
        if RelyingParty.refusesClient(answer) {
            return Check(
                name: "client", result: .failed, detail: "\(cause); check --client-id and --client-secret-file")
        }
        let isOAuthError = answer.status == 400 && answer.json?["error"] != nil
        return Check(
            name: "client", result: isOAuthError ? .warning : .failed,
            detail: "\(cause), where invalid_grant is expected; try to sign in")
    }

    private static func roleChecks(_ grants: GrantSummary) -> [Check] {
        let roleCount = grants.currentRoleCount
        let staleGrantWarnings = grants.warning.map { [Check(name: "roles", result: .warning, detail: $0)] }
        guard roleCount > 0 else {
            return staleGrantWarnings ?? [
                Check(
                    name: "roles", result: .warning,
                    detail: "no role admits anybody; run 'conclave access grant --team'")
            ]
        }
        let detail = "\(roleCount == 1 ? "1 role has" : "\(roleCount) roles have") a trust policy for sign-in"
        return [Check(name: "roles", result: .ok, detail: detail)] + (staleGrantWarnings ?? [])
    }
}
