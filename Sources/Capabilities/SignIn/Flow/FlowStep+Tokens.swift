internal import API
internal import Access
internal import Crypto
internal import Encodings
internal import HTTPServer
internal import JSON
internal import NIOCore
internal import Operator
internal import Policies
internal import State

/// The API calls that a client makes. None of them reads a cookie.
extension FlowStep {
    /// `GET /v1/sign-in`: tells the console whether to offer sign-in. Works without a quorum.
    func describe() throws -> HTTPResponse {
        let settings = try services.state.store.signIn.settings()
        return Self.response(isUnauthenticated: true) { json in
            json.member("enabled", settings != nil)
            guard let settings else { return }
            json.member("publicUrl", settings.publicUrl)
            json.member("provider", String(settings.issuer.dropFirst("https://".count).prefix { $0 != "/" }))
        }
    }

    /// `GET /v1/sign-in/ca`: the cluster's CAs for `conclave login`, and the fingerprint for the console. Works without
    /// a quorum.
    func describeCA() throws -> HTTPResponse {
        let bundle = try ClientCABundle(services.state.store)
        let fingerprint = try services.state.store.clusterRecord()?.caFingerprint()
        return Self.response(isUnauthenticated: true) { json in
            guard let bundle, let fingerprint else { return }
            json.member("certificates", bundle.pem)
            json.member("fingerprint", fingerprint)
        }
    }

    /// `POST /v1/token`: AWS's CreateOAuth2Token.
    mutating func token() async throws -> HTTPResponse {
        let members = try jsonBody()
        let settings = try await currentSettings()
        let client = try FlowClient.named(members["clientId"]?.text)
        switch members["grantType"]?.text {
        case "authorization_code":
            let id = try await sessionID(ofCodeIn: members, client, settings)
            let grant = try await signInService.redeemCode(
                id, binding: try thumbprint(for: FlowPath.token, settings), from: request.origin)
            return try response(grant, client, settings, idToken: idToken(grant, client, settings))
        case "refresh_token":
            guard let id = try await sessionID(ofRefreshTokenIn: members, client, settings, for: .renewSignIn) else {
                throw SignInFailure.ended
            }
            let grant = try await signInService.renew(
                id, binding: try thumbprint(for: FlowPath.token, settings), from: request.origin)
            return try response(grant, client, settings, idToken: nil)
        default: throw FlowRefusal.invalidRequest("grantType must be authorization_code or refresh_token.")
        }
    }

    /// `POST /v1/revoke`: signs out. As in RFC 7009, a token that is already invalid counts as revoked.
    mutating func revoke() async throws -> HTTPResponse {
        let members = try jsonBody()
        let settings = try await currentSettings()
        let id = try await sessionID(
            ofRefreshTokenIn: members, try FlowClient.named(members["clientId"]?.text), settings, for: .signOut)
        if let id {
            try await signInService.signOut(
                id, binding: try thumbprint(for: FlowPath.revoke, settings), from: request.origin)
        }
        return Self.response(isUnauthenticated: id == nil) { _ in }
    }

    static func error(for refusal: FlowRefusal) -> HTTPResponse {
        let (status, type, error) = refusal.awsError
        var response = response(isUnauthenticated: status < 500) { json in
            json.member("error", error)
            json.member("message", refusal.message.redactingTokens)
        }
        response.status = status
        response.headers.append(HTTPHeader("x-amzn-ErrorType", type))
        return response
    }

    // MARK: Request parsing

    private func jsonBody() throws(FlowRefusal) -> JSONValue {
        let body = request.body
        guard let members = try? JSONReader.read(body.utf8.span.bytes), members.kind == .object else {
            throw .invalidRequest("The body must be a JSON object of at most \(FlowRequest.bodyByteCountMax) bytes.")
        }
        return members
    }

    private mutating func sessionID(ofCodeIn members: JSONValue, _ client: FlowClient, _ settings: SignInSettings)
        async throws -> [UInt8]
    {
        guard let text = members["code"]?.text, let redirect = members["redirectUri"]?.text,
            let verifier = members["codeVerifier"]?.text,
            (43...128).contains(verifier.utf8.count)
        else {
            throw FlowRefusal.invalidRequest(
                "The request must have code, redirectUri, and a codeVerifier of 43 to 128 characters.")
        }
        guard let code = try await openTicket(CodeTicket.self, text, settings) else {
            throw SignInFailure.usedOrExpired
        }
        auditContext = (code.sessionID, .signIn)
        guard code.client == client, code.redirectDigest == redirect.sha256 else {
            throw FlowRefusal.invalidRequest("The code is for another client or redirect.")
        }
        guard code.challenge == verifier.sha256 else {
            throw FlowRefusal(
                .wrongVerifier, "The code belongs to another sign-in: the verifier does not match. Sign in again.")
        }
        return code.sessionID
    }

    private mutating func sessionID(
        ofRefreshTokenIn members: JSONValue, _ client: FlowClient, _ settings: SignInSettings,
        for action: SignInAuditAction
    ) async throws -> [UInt8]? {
        guard let text = members["refreshToken"]?.text else {
            throw FlowRefusal.invalidRequest("The request must have a refreshToken.")
        }
        guard let token = try await openTicket(RefreshTicket.self, text, settings) else { return nil }
        auditContext = (token.sessionID, action)
        guard token.client == client else {
            throw FlowRefusal.invalidRequest("The refresh token is for another client.")
        }
        return token.sessionID
    }

    private func thumbprint(for path: String, _ settings: SignInSettings) throws(FlowRefusal) -> String {
        try DPoPProof(
            request.dpopProof, urls: request.urls(of: path, settings), now: services.now().millisecondsSince1970 / 1_000
        ).thumbprint
    }

    // MARK: Responses

    private func response(
        _ grant: SignInService.Grant, _ client: FlowClient, _ settings: SignInSettings, idToken: String?
    ) throws -> HTTPResponse {
        let session = grant.session
        let credentials = grant.credentials
        let refreshToken = try signInService.ticketCipher.seal(
            RefreshTicket(sessionID: session.id, client: client), under: settings, until: session.endsAt)
        // `conclave login` lists the nodes in the profile. Renewals, which have no ID token, do not change the profile.
        let endpoints = idToken == nil ? nil : try services.state.store.signIn.memberEndpoints()
        return Self.response(isUnauthenticated: false) { json in
            json.object("accessToken") { json in
                json.member("accessKeyId", credentials.accessKeyID)
                json.member("secretAccessKey", secretText: credentials.secret)
                json.member("sessionToken", credentials.sessionToken)
            }
            json.member("tokenType", "aws_sigv4")
            json.member("expiresIn", Int64(grant.expiresIn))
            json.member(
                "sessionExpiresIn", session.reference.expiresAt - (credentials.expiresAt - Int64(grant.expiresIn)))
            json.member("refreshToken", refreshToken)
            json.member("idToken", ifPresent: idToken)
            if let endpoints { json.array("endpoints", endpoints) { $0.string($1) } }
        }
    }

    /// Builds the ID token that tells the client whose session it holds. The token is informational, so it is not
    /// signed.
    ///
    /// The AWS CLI names its cache file after `sub`, which includes the region so that sessions in two regions do not
    /// overwrite each other.
    private func idToken(_ grant: SignInService.Grant, _ client: FlowClient, _ settings: SignInSettings) -> String {
        let role = grant.session.role
        let name = grant.session.person.name
        let scope = services.scope
        let claims = JSONWriter.text { json in
            json.member("iss", settings.publicUrl)
            json.member("aud", client.id)
            json.member(
                "sub", "arn:\(scope.partition):sts:\(scope.region):\(role.account):assumed-role/\(role.name)/\(name)")
            json.member("arn", grant.arn)
            json.member("name", name)
            json.member("role", role.arn)
            json.member("iat", grant.session.startedAt.millisecondsSince1970 / 1_000)
            json.member("exp", grant.credentials.expiresAt)
        }
        return [#"{"alg":"none"}"#, claims, ""].map { Base64URL.encode(Array($0.utf8)) }.joined(separator: ".")
    }

    private static func response(isUnauthenticated: Bool, _ members: (inout JSONWriter) -> Void) -> HTTPResponse {
        var json = JSONWriter(capacity: 4_096)
        json.object(members)
        return HTTPResponse(
            status: 200, contentType: "application/json", headers: FlowPage.commonHeaders, body: json.finish(),
            isUnauthenticated: isUnauthenticated)
    }
}
