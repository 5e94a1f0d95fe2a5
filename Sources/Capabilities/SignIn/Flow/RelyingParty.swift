internal import Access
internal import API
internal import Crypto
internal import Encodings
internal import Identities
internal import JSON
internal import Providers
internal import State

/// The cluster in its role as the provider's client: the authorization code flow with PKCE (OpenID Connect Core,
/// section 3.1).
struct RelyingParty: Sendable {
    let settings: SignInSettings
    let services: Services
    var secretSource = SecretSource.stored

    enum SecretSource {
        case stored
        /// The secret for settings that are not stored yet; nil for a public client.
        case explicit(String?)
    }

    var providers: IdentityProviders { services.state.component(IdentityProviders.self) }

    /// Returns the URL of the provider's sign-in page.
    ///
    /// - Parameter sealedState: The sealed `state` ticket, which the provider passes back unchanged.
    func authorizationURL(for state: StateTicket, sealedState: String) async throws -> String {
        let endpoint = try Self.requireEndpoint(
            try await providers.discovery(of: settings.issuer).authorizationEndpoint, "authorization_endpoint")
        let query = FormFields.encode([
            "response_type": "code", "client_id": settings.clientId, "redirect_uri": settings.redirectURL,
            "scope": settings.scopes.joined(separator: " "), "state": sealedState, "nonce": state.nonce,
            "code_challenge": Base64URL.encode(state.verifier.sha256.bytes), "code_challenge_method": "S256",
        ])
        return endpoint + (endpoint.contains("?") ? "&" : "?") + query
    }

    /// Redeems the provider's code and returns the verified person. The provider's tokens are not kept.
    func authenticate(for code: String, _ state: StateTicket) async throws -> Person {
        let discovery = try await providers.discovery(of: settings.issuer)
        let answer = try await redeem(code, verifier: state.verifier, at: discovery)
        guard answer.status == 200, let tokens = answer.json, let idToken = tokens["id_token"]?.text else {
            throw Self.refusal(answer)
        }
        let identity = try await verifyIDToken(in: idToken)
        guard identity.claims["nonce"] == .single(state.nonce) else {
            throw FlowRefusal.invalidIDToken("belongs to another sign-in: its nonce is wrong")
        }
        // If the token has an `azp`, token verification has checked only that claim. `oaud` holds the token's own
        // `aud`.
        guard identity.claims["oaud"]?.texts.contains(settings.clientId) == true else {
            throw Self.refusal(.unknownAudience)
        }
        let userinfo =
            settings.asksUserinfo ? try await fetchUserinfo(by: tokens["access_token"]?.text, at: discovery) : nil
        return try Person(
            identity, userinfo: userinfo, settings: settings, at: services.now(), isUsed: isUsedByTrustPolicy)
    }

    private func isUsedByTrustPolicy(_ claim: String) -> Bool {
        let lookupCache = services.state.component(SignInLookupCache.self)
        let accounts = (try? services.identities.accountIDs().compactMap(services.identities.account)) ?? []
        return accounts.contains { account in
            lookupCache.roleNames(of: account).compactMap(account.identities.roleAndTrustPolicy).contains {
                $0.0.trustPolicy.lowercased().contains(":\(claim)\"")
            }
        }
    }

    /// Tries each ``ClientAuthentication`` until the provider accepts the client. Failed client authentication does not
    /// consume the code.
    func redeem(_ code: String, verifier: String, at discovery: DiscoveryDocument) async throws -> ProviderResponse {
        let endpoint = try Self.requireEndpoint(discovery.tokenEndpoint, "token_endpoint")
        let secret = try clientSecret()
        let site = services.state.component(SignInSite.self)
        func send(_ method: ClientAuthentication) async throws -> ProviderResponse {
            let (authorization, fields) = method.credentials(id: settings.clientId, secret: secret)
            let form = [
                (name: "grant_type", value: "authorization_code"), ("code", code),
                ("redirect_uri", settings.redirectURL),
                ("code_verifier", verifier),
            ]
            return try await providers.call(
                endpoint, of: settings.issuer, authorization: authorization, form: form + fields)
        }
        let (firstMethod, fallbackMethods) = ClientAuthentication.order(
            id: settings.clientId, secret: secret, discovery, lastAccepted: site.authentication(for: settings))
        let answer = try await send(firstMethod)
        guard Self.refusesClient(answer) else { return answer }
        for method in fallbackMethods {
            let fallbackAnswer = try await send(method)
            guard fallbackAnswer.status == 200 || fallbackAnswer.json?["error"]?.text == "invalid_grant" else {
                continue
            }
            if fallbackAnswer.status == 200 { site.recordAccepted(method, for: settings) }
            return fallbackAnswer
        }
        return answer
    }

    private func clientSecret() throws -> String? {
        if case .explicit(let text) = secretSource { return text }
        guard let (currentSettings, storedSecret) = try services.state.store.signIn.client(),
            currentSettings.isSameClient(as: settings)
        else {
            throw SignInFailure.settingsChanged
        }
        return storedSecret?.unwipedString
    }

    private func verifyIDToken(in text: String) async throws -> WebIdentity {
        guard text.utf8.count <= WebIdentityToken.characterCountMax else {
            throw SignInFailure.unusableClaims(
                "The provider's ID token is longer than \(WebIdentityToken.characterCountMax) characters. It must send fewer groups or claims."
            )
        }
        do {
            let token = try WebIdentityToken(text, now: services.now().millisecondsSince1970 / 1_000)
            guard token.issuer == settings.issuer else { throw FlowRefusal.invalidIDToken("is from another issuer") }
            return try await providers.verify(token, of: settings.issuer, audiences: [settings.clientId]).get()
        } catch let failure as WebIdentityFailure {
            throw Self.refusal(failure)
        }
    }

    private func fetchUserinfo(by accessToken: String?, at discovery: DiscoveryDocument) async throws -> JSONValue {
        guard let accessToken else {
            throw FlowRefusal.invalidProviderResponse(
                "the token endpoint has sent no access_token, which --userinfo needs")
        }
        let endpoint = try Self.requireEndpoint(discovery.userinfoEndpoint, "userinfo_endpoint")
        let answer = try await providers.call(endpoint, of: settings.issuer, authorization: "Bearer \(accessToken)")
        guard answer.status == 200, let claims = answer.json else {
            throw FlowRefusal.invalidProviderResponse(
                "the userinfo endpoint answers with status \(answer.status), and no claims in JSON")
        }
        return claims
    }

    // MARK: Refusals

    /// Returns `text` only if it looks like an OAuth error code. Other text from the provider may quote a code or a
    /// secret, and is never shown.
    static func errorName(_ text: String?) -> String? {
        text.flatMap {
            (1...40).contains($0.utf8.count) && $0.utf8.allSatisfy("abcdefghijklmnopqrstuvwxyz_".utf8.contains)
                ? $0 : nil
        }
    }

    /// Returns the refusal for a token endpoint response that has no ID token.
    static func refusal(_ answer: ProviderResponse) -> FlowRefusal {
        let error = errorName(answer.json?["error"]?.text)
        var cause = "the token endpoint answers with status \(answer.status) and \(error ?? "no id_token")"
        // Entra ID's numeric error codes, such as 53003 for Conditional Access.
        if case .array(let codes)? = answer.json?["error_codes"] {
            cause +=
                ", error_codes "
                + codes.prefix(5).compactMap { $0.integer(in: 0...Int.max).map(String.init) }.joined(separator: " ")
        }
        if error == "invalid_grant" {
            let advice =
                "If that does not help, a rule of the provider may refuse you: ask an operator to read the node's log."
            return FlowRefusal(.expiredCode, "\(SignInFailure.usedOrExpired.message) \(advice)", cause: cause)
        }
        if refusesClient(answer) {
            return .providerFailure("The provider does not accept Conclave's client id or secret.", cause: cause)
        }
        var refusal = FlowRefusal.invalidProviderResponse(cause)
        refusal.mayBeCallersFault = answer.status == 400
        return refusal
    }

    static func refusesClient(_ answer: ProviderResponse) -> Bool {
        answer.status == 401 || ["invalid_client", "unauthorized_client"].contains(answer.json?["error"]?.text)
    }

    private static func refusal(_ failure: WebIdentityFailure) -> FlowRefusal {
        switch failure {
        case .malformedToken: .invalidIDToken("is not a JWT, or lists too many groups")
        case .unsigned: .invalidIDToken("is not signed")
        case .missingClaim(let name): .invalidIDToken("lacks the claim \(name)")
        case .insecureIssuer: .invalidIDToken("is from another issuer")
        case .expired, .notYetValid, .issuedInFuture: .invalidIDToken("is not valid now, so a clock may be wrong")
        case .emptyAudience, .ambiguousAudience, .unknownAudience: .invalidIDToken("is for another client")
        case .unknownKey: .invalidIDToken("is signed with a key that the provider does not publish")
        case .invalid:
            .invalidIDToken("has a wrong signature, or an algorithm other than RS256 to RS512 and ES256 to ES512")
        case .malformedTime: .invalidIDToken("has a malformed claim: iat, exp or nbf is not a number")
        case .ambiguousClaims: .invalidIDToken("has a malformed claim: two names differ only in letter case")
        case .malformedTags, .malformedSourceIdentity, .roleNotListed:
            .invalidIDToken("has a malformed claim under https://aws.amazon.com/")
        }
    }

    static func requireEndpoint(_ endpoint: String?, _ name: String) throws(FlowRefusal) -> String {
        guard let endpoint else { throw .invalidProviderResponse("the discovery document has no https URL as \(name)") }
        return endpoint
    }
}
