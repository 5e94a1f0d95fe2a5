internal import API
internal import Crypto
internal import Encodings
internal import HTTPServer
internal import State
internal import Synchronization

/// The steps that a browser takes.
extension FlowStep {
    private static let browserCookie = "__Host-conclave-sign-in"
    private static let visitorCookie = "__Host-conclave-visitor"
    /// How long the person has at the provider.
    private static let stateSeconds: Int64 = 900
    private static let visitorSeconds: Int64 = 30 * 86_400

    /// `GET /v1/authorize`: sends the browser to the provider.
    mutating func authorize() async throws -> HTTPResponse {
        let (query, settings) = (try FormFields(request.query), try await currentSettings())
        let asked: Authorization
        if let sealed = query["request"] {
            guard let opened = try await open(Authorization.self, sealed, settings) else { throw FlowRefusal.invalid("The link has expired.") }
            asked = opened
        } else {
            asked = try Authorization(query, publicUrl: settings.publicUrl, confirmationURLs: request.urls(of: FlowPath.confirmation, settings))
            // The provider sends the browser back to the public URL, so the cookie must be set there.
            if request.base != settings.publicUrl { return FlowPage.redirect(to: try restartURL(asked, settings)) }
        }
        authorization = asked
        // Sign-ins in several tabs share the cookie.
        let known = request.cookie(Self.browserCookie).flatMap { Base64URL.decode($0.utf8.span.bytes) }
        let cookie = Base64URL.encode(known.flatMap { $0.count == 32 ? $0 : nil } ?? SecureRandom.bytes(32))
        let state = StateTicket(asked, browser: cookie.sha256)
        let sealed = try seal(state, settings, seconds: Self.stateSeconds)
        var response = FlowPage.redirect(to: try await RelyingParty(settings: settings, services: services).location(for: state, sealed: sealed))
        response.headers.append(Self.set(Self.browserCookie, cookie, seconds: Self.stateSeconds + Person.validMilliseconds / 1_000))
        return response
    }

    /// `GET /v1/callback`: redeems the provider's code, and shows the person's roles.
    mutating func callback() async throws -> HTTPResponse {
        let (query, settings) = (try FormFields(request.query), try await currentSettings())
        guard let state = try await open(StateTicket.self, query["state"], settings) else { throw Self.expired }
        try checkBrowser(is: state.browser)
        authorization = state.authorization
        // RFC 9207.
        guard query["iss"] ?? settings.issuer == settings.issuer else { throw FlowRefusal.invalid("The answer comes from another provider.") }
        guard query["error"] == nil, let code = query["code"] else {
            let error = RelyingParty.errorName(query["error"]) ?? "no code"
            throw FlowRefusal(.providerRefused, "The provider did not sign you in (\(error)). Try again, or ask its administrator for access.")
        }

        let visitor = request.cookie(Self.visitorCookie).flatMap { desk.seal.open(VisitorTicket.self, $0, under: settings, at: services.now()) }
        guard let receipt = site.pay(as: visitor.map { .person($0.person) } ?? .network(request.network)) else { throw FlowRefusal.tooManyAttempts }
        let person = try await RelyingParty(settings: settings, services: services).person(for: code, state)
        site.failures.withLock { $0.noteSuccess() }
        let (roles, hasMore) = try await desk.roles(for: person, from: request.origin)
        guard !roles.isEmpty else { throw Self.noRole(person) }
        site.payBack(receipt)

        let ticket = try seal(ChoiceTicket(state, person), settings, seconds: Person.validMilliseconds / 1_000)
        let choice = RoleChoice(person: person.name, roles: roles, hasMore: hasMore, address: request.origin.address, region: services.scope.region)
        var response = FlowPage.roles(choice, for: state.authorization, ticket: ticket).response()
        let cookie = try seal(VisitorTicket(person), settings, seconds: Self.visitorSeconds)
        response.headers.append(Self.set(Self.visitorCookie, cookie, seconds: Self.visitorSeconds))
        return response
    }

    /// The form of the page of roles: gives the client its code.
    mutating func choose() async throws -> HTTPResponse {
        let (form, settings) = (try FormFields(request.body), try await currentSettings())
        guard let choice = try await open(ChoiceTicket.self, form["ticket"], settings) else { throw Self.expired }
        try checkBrowser(is: choice.browser)
        let asked = choice.authorization
        authorization = asked
        guard form["cancel"] == nil else { return asked.cancelLocation.map { FlowPage.redirect(to: $0) } ?? FlowPage.cancelled.response() }
        guard let role = form["other"] ?? form["role"] else { throw FlowRefusal.invalid("No role was chosen.") }
        let offer = try await desk.offer(role, to: choice.person, client: asked.client.name, from: request.origin)
        let code = try desk.seal.seal(CodeTicket(session: offer.id, asked), under: settings, until: offer.endsAt)
        if let location = asked.location(with: "code", code) { return FlowPage.redirect(to: location, isFromStranger: false) }
        return FlowPage.code(FormFields.text(["state": asked.state, "code": code]).base64, role: offer.role.name).response()
    }

    func page(for refusal: FlowRefusal) -> HTTPResponse {
        let restart = authorization.flatMap { try? restartURL($0, try settings()) }
        return FlowPage.refusal(refusal.message, for: authorization, restart: restart).response(status: refusal.status)
    }

    /// Begins the client's request anew, at the public URL.
    private func restartURL(_ asked: Authorization, _ settings: SignInSettings) throws -> String {
        "\(settings.publicUrl)\(FlowPath.authorize)?request=\(try seal(asked, settings, seconds: Self.stateSeconds))"
    }

    private func checkBrowser(is expected: Digest) throws(FlowRefusal) {
        guard request.cookie(Self.browserCookie)?.sha256 == expected else {
            throw FlowRefusal(.wrongState, "This sign-in began in another browser, or cookies are blocked here. Allow them, and sign in again.")
        }
    }

    /// `Lax`, because the provider's redirect comes from another site.
    private static func set(_ name: String, _ value: String, seconds: Int64) -> HTTPHeader {
        HTTPHeader("Set-Cookie", "\(name)=\(value); Max-Age=\(seconds); Path=/; Secure; HttpOnly; SameSite=Lax")
    }

    private static let expired = FlowRefusal(.wrongState, "This sign-in has expired, or did not begin here. Sign in again.")

    private static func noRole(_ person: Person) -> FlowRefusal {
        let groups = person.groups.isEmpty ? "no groups" : person.groups.count == 1 ? "1 group" : "\(person.groups.count) groups"
        let names = person.groups.isEmpty ? "" : ": " + person.groups.map { "'\($0)'" }.joined(separator: ", ")
        let address = person.email.map { "It has verified your address, \($0)." } ?? "It sent no verified address."
        let advice =
            person.groups.isEmpty
            ? "If you should be in a group, ask an administrator to check your membership at the provider, and --groups-claim, --scope and "
                + "--userinfo of 'conclave sign-in enable'. Otherwise ask for a grant ('conclave sign-in grant')."
            : "Ask an administrator to check your membership at the provider, and the grants ('conclave sign-in grant')."
        return FlowRefusal(.notAdmitted, "No role admits \(person.name). The provider sent \(groups) for you\(names). \(address) \(advice)")
    }
}
