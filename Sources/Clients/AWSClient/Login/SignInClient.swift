internal import CommandLine
internal import Crypto
internal import Encodings
package import HTTPClient
internal import JSON
package import NIOCore
internal import Telemetry

/// A client for the unsigned calls that start, renew and end a session. Each carries a DPoP proof of the session's key
/// (RFC 9449).
package struct SignInClient: Sendable {
    /// The result of a sign-in.
    package struct Grant: Sendable {
        package let token: LoginToken
        /// The cluster's nodes; empty if clients must use only the public URL.
        package let nodes: [APIEndpoint]
    }

    private static let attemptsMax = 3

    package let endpoint: APIEndpoint
    private let tls: ClientTLS
    private let responseTimeout: TimeAmount

    /// - Throws: ``ClientFailure`` for an AWS endpoint, which must never receive a cluster's token.
    package init(_ endpoint: APIEndpoint, caFile: String?, responseTimeout: TimeAmount = .seconds(20))
        throws(ClientFailure)
    {
        try self.init(endpoint, tls: ClientTLS(caPath: caFile), responseTimeout: responseTimeout)
    }

    package init(_ endpoint: APIEndpoint, tls: ClientTLS, responseTimeout: TimeAmount = .seconds(20))
        throws(ClientFailure)
    {
        try Self.checkIsNotAWS(endpoint)
        self.endpoint = endpoint
        self.tls = tls
        self.responseTimeout = responseTimeout
    }

    package static func checkIsNotAWS(_ endpoint: APIEndpoint) throws(ClientFailure) {
        guard !AWSHost.isAWS(endpoint.address.host) else {
            throw ClientFailure(
                "\(endpoint.url) belongs to AWS, where conclave cannot sign in; give the cluster's address as the endpoint"
            )
        }
    }

    /// Returns the URL at which users reach the cluster.
    ///
    /// - Throws: ``ClientFailure`` if sign-in is not enabled there.
    package func publicURL() async throws(ClientFailure) -> String {
        let (_, answer) = try await sendWithRetry { connection async throws(ClientFailure) in
            try await connection.get("/v1/sign-in", headers: [("host", endpoint.hostHeader)])
        }
        guard case .bool(true)? = answer["enabled"], let url = answer["publicUrl"]?.text else {
            throw ClientFailure(
                "sign-in is not enabled at \(endpoint.url); an operator runs 'conclave sign-in enable' on a node")
        }
        return url
    }

    /// Checks the token's issuer against the endpoint, without sending the token.
    ///
    /// - Throws: ``ClientFailure`` unless the endpoint belongs to the cluster that issued the session.
    package func checkIssuer(_ token: LoginToken) async throws(ClientFailure) {
        guard try await publicURL() == token.issuer else {
            throw ClientFailure(
                "the session is from \(token.issuer?.asOneLine ?? "an unknown server"), and \(endpoint.url) is another cluster"
            )
        }
    }

    /// Exchanges an authorization code for a session bound to a new key.
    package func redeem(_ code: String, verifier: String, clientID: String, redirect: String) async throws -> Grant {
        let key = try ES256Key.generate()
        let now = WallClock.seconds
        // A code works only once, so only the connection is retried.
        let answer = try await post("/v1/token", key: key, connecting: .interactive) { json in
            json.member("clientId", clientID)
            json.member("grantType", "authorization_code")
            json.member("code", code)
            json.member("codeVerifier", verifier)
            json.member("redirectUri", redirect)
        }
        guard let token = LoginToken(answer: answer, clientID: clientID, key: key, at: now) else {
            throw noCredentialsError
        }
        guard case .array(let nodes)? = answer["endpoints"] else { return Grant(token: token, nodes: []) }
        return Grant(token: token, nodes: nodes.compactMap { try? APIEndpoint.parse($0.text ?? "") })
    }

    func renew(_ token: LoginToken) async throws(ClientFailure) -> LoginToken {
        let now = WallClock.seconds
        let answer = try await post("/v1/token", key: token.key) { json in
            json.member("clientId", token.clientID)
            json.member("grantType", "refresh_token")
            json.member("refreshToken", secretText: token.refreshToken)
        }
        guard let renewed = token.renewed(by: answer, at: now) else { throw noCredentialsError }
        return renewed
    }

    /// Whether the cluster refuses the session's calls for a region. A standby accepts those for its primary, and a
    /// call that gets no answer is no refusal.
    package func refuses(_ token: LoginToken, region: String) async -> Bool {
        let response = try? await [endpoint].firstResponse(retrying: .interactive) { _ async throws(ClientFailure) in
            try await sendWithRetry { connection async throws(ClientFailure) in
                try await connection.query(
                    APIClient.callerIdentityForm, of: "sts", as: token.credentials, region: region)
            }
        }
        return response.map { 400..<500 ~= $0.status } ?? false
    }

    /// Ends the session and revokes all credentials issued for it.
    package func revoke(_ token: LoginToken) async throws(ClientFailure) {
        _ = try await post("/v1/revoke", key: token.key) { json in
            json.member("clientId", token.clientID)
            json.member("refreshToken", secretText: token.refreshToken)
        }
    }

    private var noCredentialsError: ClientFailure {
        ClientFailure("the answer of \(endpoint.url) holds no credentials")
    }

    private func post(
        _ path: String, key: ES256Key, connecting policy: RetryPolicy = .once, _ members: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> JSONValue {
        let (status, answer) = try await sendWithRetry(connecting: policy) { connection async throws(ClientFailure) in
            var json = JSONWriter(capacity: 4_096)
            json.object(members)
            let proof = try Self.makeDPoPProof(of: key, for: endpoint.url + path, at: WallClock.seconds)
            let headers = [("host", endpoint.hostHeader), ("content-type", "application/json"), ("dpop", proof)]
            return try await connection.post(path, headers: headers, body: json.finish())
        }
        guard status == 200 else {
            throw ClientFailure(status: status, code: answer["error"]?.text, message: answer["message"]?.text)
        }
        return answer
    }

    /// Sends a request, retrying with backoff while the node throttles it.
    ///
    /// - Parameter policy: For a connection that cannot be opened.
    private func sendWithRetry(
        connecting policy: RetryPolicy = .once,
        _ request: (HTTPSConnection) async throws(ClientFailure) -> ClientResponse
    ) async throws(ClientFailure) -> (status: Int, answer: JSONValue) {
        var schedule = RetrySchedule(nextRunAt: .now)
        var attempt = 1
        while true {
            let connection = try await policy.run { () async throws(ClientFailure) in
                try await HTTPSConnection.open(endpoint, tls: tls, responseTimeout: responseTimeout)
            }
            let result: Result<ClientResponse, ClientFailure>
            do throws(ClientFailure) { result = .success(try await request(connection)) } catch {
                result = .failure(error)
            }
            await connection.close()
            let answer = try result.get()
            let members = (try? JSONReader.read(answer.body.bytes, secretMembers: LoginToken.secretMembers)) ?? .null
            guard answer.status == 429 || answer.status >= 500 else { return (answer.status, members) }
            guard answer.status == 429, attempt < Self.attemptsMax else {
                throw ClientFailure(
                    unavailable: endpoint, refusal: members["message"]?.text ?? "status \(answer.status)")
            }
            attempt += 1
            schedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            // If the task was cancelled, the next attempt fails immediately.
            try? await Task.sleep(until: schedule.nextRunAt)
        }
    }

    static func makeDPoPProof(of key: ES256Key, for url: String, at now: Int64) throws(ClientFailure) -> String {
        let header = JSONWriter.text { json in
            json.member("typ", "dpop+jwt")
            json.member("alg", "ES256")
            json.member(
                "jwk", ["kty": "EC", "crv": "P-256", "x": Base64URL.encode(key.x), "y": Base64URL.encode(key.y)])
        }
        let claims = JSONWriter.text { json in
            json.member("htm", "POST")
            json.member("htu", url)
            json.member("iat", now)
            json.member("jti", Base64URL.encode(SecureRandom.bytes(16)))
        }
        let signingInput = [header, claims].map { Base64URL.encode(Array($0.utf8)) }.joined(separator: ".")
        do { return signingInput + "." + Base64URL.encode(try key.sign(Array(signingInput.utf8))) } catch {
            throw ClientFailure("\(error)")
        }
    }
}
