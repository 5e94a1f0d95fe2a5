import Testing

@testable import Access

/// Requests that are signed with temporary credentials (sigv4.md section 4, rows 17 to 19).
struct TemporaryKeyTests {
    private let tokens = ExampleSessions.tokens()
    private let credentials: TemporaryCredentials
    private let verifier: RequestVerifier

    init() throws {
        let tokens = tokens
        credentials = try tokens.issue(
            ExampleSessions.full, in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        let longTerm = Example.key()
        verifier = RequestVerifier(region: "us-east-1", service: "secretsmanager", acceptsPresigned: true) {
            id, token in
            id == longTerm.id ? longTerm : token.flatMap { tokens.open($0, of: id) }
        }
    }

    private var signer: NaiveSigner {
        NaiveSigner(keyID: credentials.accessKeyID, secret: credentials.secret.text)
    }

    private func signed(_ signer: NaiveSigner, token: String?, changing change: (inout WireRequest) -> Void = { _ in })
        -> WireRequest
    {
        var request = Example.request
        request["X-Amz-Security-Token"] = token
        var signed = signer.sign(request)
        change(&signed)
        return signed
    }

    private func answer(_ request: WireRequest, now: Int64 = Example.now) -> [String] {
        verifier.verdict(request, now: now).failure.map { [$0.type, $0.message] } ?? []
    }

    private let invalid = ["UnrecognizedClientException", "The security token included in the request is invalid"]
    private let unknown = ["UnrecognizedClientException", "The security token included in the request is invalid."]

    @Test func `a request with its session token is accepted, in the header and in the query`() throws {
        let principal = Principal(
            .session(ExampleSessions.full), in: Example.account, accessKeyID: credentials.accessKeyID)
        #expect(verifier.verdict(signed(signer, token: credentials.sessionToken)) == .accepted(principal))

        var request = Example.request
        request["X-Amz-Date"] = nil
        let token = "&X-Amz-Security-Token=" + credentials.sessionToken
        #expect(verifier.verdict(signer.presign(request, parameters: token)) == .accepted(principal))
        request["X-Amz-Security-Token"] = credentials.sessionToken
        #expect(verifier.verdict(signer.presign(request)) == .accepted(principal))
        #expect(
            verifier.verdict(signer.presign(request, parameters: token)).failure
                == .refused(.repeatedParameter("X-Amz-Security-Token")))
    }

    @Test func `a token that does not belong to the key is refused`() throws {
        let other = try tokens.issue(ExampleSessions.full, in: Example.account, accessKeyID: "ASIAOTHEROTHEROTHER2")
        #expect(answer(signed(signer, token: other.sessionToken)) == invalid)
        #expect(answer(signed(signer, token: credentials.sessionToken + "A")) == invalid)
        #expect(answer(signed(signer, token: "")) == unknown)
        #expect(answer(signed(signer, token: nil)) == unknown)
        #expect(answer(signed(NaiveSigner(), token: credentials.sessionToken)) == invalid)
    }

    @Test func `an empty token counts as absent, in the header and in the query`() {
        #expect(answer(signed(NaiveSigner(), token: "")) == [])
        var request = Example.request
        request["X-Amz-Date"] = nil
        #expect(answer(NaiveSigner().presign(request, parameters: "&X-Amz-Security-Token=")) == [])
    }

    @Test func `a wrong secret reveals nothing about a token, not even its expiry`() {
        var thief = signer
        thief.secret = Example.secret
        #expect(verifier.verdict(signed(thief, token: credentials.sessionToken)).failure == .signatureMismatch)
        let late = SigningTime(secondsSince1970: ExampleSessions.expiresAt)
        #expect(
            verifier.verdict(signed(thief, at: late), now: late.secondsSince1970 * 1000).failure == .signatureMismatch)
    }

    @Test func `a token must be signed`() {
        let request = signed(signer, token: nil) { $0["X-Amz-Security-Token"] = credentials.sessionToken }
        #expect(verifier.verdict(request).failure == .refused(.unsignedHeader("x-amz-security-token")))
    }

    @Test func `temporary credentials expire at the exact second`() {
        func answer(secondsLeft: Int64) -> [String] {
            let now = SigningTime(secondsSince1970: ExampleSessions.expiresAt - secondsLeft)
            return self.answer(signed(signer, at: now), now: now.secondsSince1970 * 1000 + 999)
        }
        #expect(answer(secondsLeft: 1) == [])
        let expired = ["ExpiredTokenException", "The security token included in the request is expired"]
        #expect(answer(secondsLeft: 0) == expired)
        #expect(answer(secondsLeft: -86_400) == expired)
    }

    private func signed(_ signer: NaiveSigner, at time: SigningTime) -> WireRequest {
        var signer = signer
        signer.scopeDate = String(time.text.prefix(8))
        var request = Example.request
        request["X-Amz-Date"] = time.text
        request["X-Amz-Security-Token"] = credentials.sessionToken
        return signer.sign(request)
    }

    @Test func `a session whose role was deleted is refused as an unknown key`() throws {
        let key = try #require(tokens.open(credentials.sessionToken, of: credentials.accessKeyID))
        let verifier = RequestVerifier(region: "us-east-1", service: "secretsmanager") { _, _ in
            AccessKey(secret: key.secret, of: key.principal, isActive: false, generation: 0)
        }
        #expect(verifier.verdict(signed(signer, token: credentials.sessionToken)).failure == .unknownAccessKey)
    }

    @Test func `a bad token costs the same work as a wrong signature`() throws {
        let request = signed(signer, token: credentials.sessionToken)
        #expect(verifier.verdict(request).isAccepted)
        _ = verifier.verdict(signed(signer, token: "x")) // derives the signing key of the dummy access key
        for request in [request, signed(signer, token: "x")] {
            _ = verifier.verdict(request)
            let before = verifier.cache.statistics
            _ = verifier.verdict(request)
            let after = verifier.cache.statistics
            #expect(after.uses == before.uses + 1 && after.derivations == before.derivations)
        }
    }
}
