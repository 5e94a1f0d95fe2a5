internal import API
internal import Crypto
internal import Encodings
internal import HTTPServer
internal import State
internal import Synchronization

/// The sign-in steps that a browser requests.
extension FlowStep {
    private static let browserCookieName = "__Host-conclave-sign-in"
    private static let returningUserCookieName = "__Host-conclave-visitor"
    /// How long the user has to sign in at the provider.
    static let stateLifetimeSeconds: Int64 = 900
    private static let returningUserSeconds: Int64 = 30 * 86_400

    /// `GET /v1/authorize`: sends the browser to the provider.
    mutating func authorize() async throws -> HTTPResponse {
        let query = try FormFields(request.query)
        let settings = try await currentSettings()
        let clientRequest: OAuthAuthorizationRequest
        if let sealedTicket = query["request"] {
            guard let restartedRequest = try await openTicket(OAuthAuthorizationRequest.self, sealedTicket, settings)
            else {
                throw FlowRefusal.invalidRequest("The link has expired.")
            }
            clientRequest = restartedRequest
        } else {
            clientRequest = try OAuthAuthorizationRequest(
                query, publicUrl: settings.publicUrl,
                confirmationURLs: request.urls(of: FlowPath.confirmation, settings))
            // The provider sends the browser back to the public URL, so the cookie must be set there.
            if request.baseURL != settings.publicUrl {
                return FlowPage.redirect(to: try restartURL(clientRequest, settings))
            }
        }
        authorization = clientRequest
        // Sign-ins in several tabs share the cookie.
        let existingCookie = request.cookie(Self.browserCookieName).flatMap { Base64URL.decode($0.utf8.span.bytes) }
        let cookie = Base64URL.encode(existingCookie.flatMap { $0.count == 32 ? $0 : nil } ?? SecureRandom.bytes(32))
        let state = StateTicket(clientRequest, cookieDigest: cookie.sha256)
        let sealedTicket = try sealTicket(state, settings, seconds: Self.stateLifetimeSeconds)
        var response = FlowPage.redirect(
            to: try await RelyingParty(settings: settings, services: services).authorizationURL(
                for: state, sealedState: sealedTicket))
        response.headers.append(
            Self.setCookieHeader(
                Self.browserCookieName, cookie, seconds: Self.stateLifetimeSeconds + Person.validMilliseconds / 1_000))
        return response
    }

    /// `GET /v1/callback`: redeems the provider's code, and shows the person's roles.
    mutating func callback() async throws -> HTTPResponse {
        let query = try FormFields(request.query)
        let settings = try await currentSettings()
        guard let state = try await openTicket(StateTicket.self, query["state"], settings) else {
            throw Self.expiredRefusal
        }
        try checkBrowser(is: state.cookieDigest)
        authorization = state.authorization
        // Rejects a response from another issuer (RFC 9207).
        guard query["iss"] ?? settings.issuer == settings.issuer else {
            throw FlowRefusal.invalidRequest("The answer comes from another provider.")
        }
        guard query["error"] == nil, let code = query["code"] else {
            let error = RelyingParty.errorName(query["error"]) ?? "no code"
            throw FlowRefusal(
                .providerRefused,
                "The provider did not sign you in (\(error)). Try again, or ask its administrator for access.")
        }

        let returningUser = request.cookie(Self.returningUserCookieName).flatMap {
            signInService.ticketCipher.open(ReturningUserTicket.self, $0, under: settings, at: services.now())
        }
        guard
            let quota = site.takeCodeRedemptionQuota(
                as: returningUser.map { .person($0.subjectDigest) } ?? .network(request.network))
        else { throw FlowRefusal.tooManyAttempts }
        let person = try await RelyingParty(settings: settings, services: services).authenticate(for: code, state)
        site.failureTracker.withLock { $0.recordSuccess() }
        let (roles, hasMore) = try await signInService.roles(for: person, from: request.origin)
        guard !roles.isEmpty else { throw Self.noRoleRefusal(person) }
        site.returnCodeRedemptionQuota(quota)

        let ticket = try sealTicket(
            RoleChoiceTicket(state, person), settings, seconds: Person.validMilliseconds / 1_000)
        let choice = RoleChoice(
            person: person.name, roles: roles, hasMore: hasMore, address: request.origin.address,
            region: services.scope.region)
        // A command line always needs the page, as its confirmation. The console's code stays in this browser.
        var response =
            if let role = choice.impliedRole, state.authorization.client == .console {
                try await issueCode(for: role.arn, to: person, state.authorization, settings)
            } else {
                FlowPage.roleSelection(choice, for: state.authorization, ticket: ticket).response()
            }
        let cookie = try sealTicket(ReturningUserTicket(person), settings, seconds: Self.returningUserSeconds)
        response.headers.append(
            Self.setCookieHeader(Self.returningUserCookieName, cookie, seconds: Self.returningUserSeconds))
        return response
    }

    /// Handles the role selection form and issues the authorization code to the client.
    mutating func chooseRole() async throws -> HTTPResponse {
        let form = try FormFields(request.body)
        let settings = try await currentSettings()
        guard let choice = try await openTicket(RoleChoiceTicket.self, form["ticket"], settings) else {
            throw Self.expiredRefusal
        }
        try checkBrowser(is: choice.cookieDigest)
        let clientRequest = choice.authorization
        authorization = clientRequest
        guard form["cancel"] == nil else {
            return clientRequest.cancelLocation.map { FlowPage.redirect(to: $0) } ?? FlowPage.cancelled.response()
        }
        guard let role = form["other"] ?? form["role"] else { throw FlowRefusal.invalidRequest("No role was chosen.") }
        return try await issueCode(for: role, to: choice.person, clientRequest, settings)
    }

    private func issueCode(
        for role: String, to person: Person, _ clientRequest: OAuthAuthorizationRequest, _ settings: SignInSettings
    ) async throws -> HTTPResponse {
        let offer = try await signInService.createPendingSession(
            role, to: person, client: clientRequest.client.name, from: request.origin)
        let code = try signInService.ticketCipher.seal(
            CodeTicket(sessionID: offer.id, clientRequest), under: settings, until: offer.endsAt)
        if let location = clientRequest.redirectLocation(with: "code", code) {
            return FlowPage.redirect(to: location, isUnauthenticated: false)
        }
        return FlowPage.authorizationCode(
            FormFields.encode(["state": clientRequest.state, "code": code]).base64, role: offer.role.name
        ).response()
    }

    func page(for refusal: FlowRefusal) -> HTTPResponse {
        let retryURL = authorization.flatMap { try? restartURL($0, try settings()) }
        return FlowPage.refusal(refusal.message, for: authorization, restartURL: retryURL).response(
            status: refusal.status)
    }

    /// Returns a URL that restarts the client's request at the public URL.
    private func restartURL(_ authorization: OAuthAuthorizationRequest, _ settings: SignInSettings) throws -> String {
        "\(settings.publicUrl)\(FlowPath.authorize)?request=\(try sealTicket(authorization, settings, seconds: Self.stateLifetimeSeconds))"
    }

    private func checkBrowser(is expectedCookieDigest: Digest) throws(FlowRefusal) {
        guard request.cookie(Self.browserCookieName)?.sha256 == expectedCookieDigest else {
            throw FlowRefusal(
                .wrongState,
                "This sign-in began in another browser, or cookies are blocked here. Allow them, and sign in again.")
        }
    }

    /// Builds a `Set-Cookie` header. `SameSite=Lax` is needed because the provider's redirect comes from another site.
    private static func setCookieHeader(_ name: String, _ value: String, seconds: Int64) -> HTTPHeader {
        HTTPHeader("Set-Cookie", "\(name)=\(value); Max-Age=\(seconds); Path=/; Secure; HttpOnly; SameSite=Lax")
    }

    private static let expiredRefusal = FlowRefusal(
        .wrongState, "This sign-in has expired, or did not begin here. Sign in again.")

    private static func noRoleRefusal(_ person: Person) -> FlowRefusal {
        let groups =
            person.groups.isEmpty ? "no groups" : person.groups.count == 1 ? "1 group" : "\(person.groups.count) groups"
        let names = person.groups.isEmpty ? "" : ": " + person.groups.map { "'\($0)'" }.joined(separator: ", ")
        let address = person.email.map { "It has verified your address, \($0)." } ?? "It sent no verified address."
        let advice =
            person.groups.isEmpty
            ? "If you should be in a group, ask an administrator to check your membership at the provider, and --groups-claim, --scope and "
                + "--userinfo of 'conclave sign-in enable'. Otherwise ask for a grant ('conclave access grant')."
            : "Ask an administrator to check your membership at the provider, and the grants ('conclave access list')."
        return FlowRefusal(
            .notAuthorized,
            "No role admits \(person.name). The provider sent \(groups) for you\(names). \(address) \(advice)")
    }
}
