import Testing

@testable import Access

@testable import Crypto
@testable import Encodings

struct SessionTokenTests {
    private let tokens = ExampleSessions.tokens()

    @Test(arguments: ExampleSessions.all)
    func `a token carries the whole session`(_ session: Session) throws {
        let credentials = try tokens.issue(session, in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        let key = try #require(tokens.open(credentials.sessionToken, of: credentials.accessKeyID))
        #expect(key.principal.session == session && key.principal.account == Example.account)
        #expect(key.id == credentials.accessKeyID && key.isActive)
        #expect(key.secret.text == credentials.secret.text)
        #expect(credentials.expiresAt == session.expiresAt)
    }

    @Test(arguments: ExampleSessions.all, [1, 1_000, 1_001, 1_002, 1_003, 4_095, 4_096])
    func `a padded token has the requested size and the same session`(_ session: Session, size: Int) throws {
        let id = ExampleSessions.accessKeyID
        let unpaddedSize = try tokens.issue(session, in: Example.account, accessKeyID: id).sessionToken.count
        let padded = try tokens.issue(session, in: Example.account, accessKeyID: id, paddedTo: size)
        let excess = padded.sessionToken.count - max(size, unpaddedSize)
        #expect((0...1).contains(excess))
        #expect(padded.unpaddedTokenSize == unpaddedSize)
        #expect(tokens.open(padded.sessionToken, of: id)?.principal.session == session)
    }

    @Test func `callers get the same ARNs and user IDs as on AWS`() throws {
        func caller(_ session: Session) throws -> [String] {
            let credentials = try tokens.issue(session, in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
            let principal = try #require(tokens.open(credentials.sessionToken, of: credentials.accessKeyID)).principal
            return [principal.arn, principal.userID]
        }
        let iam = "arn:aws:iam::123456789012:"
        let sts = "arn:aws:sts::123456789012:"
        #expect(
            try caller(ExampleSessions.full) == [
                sts + "assumed-role/App/deploy@example", "AROAEXAMPLEEXAMPLE222:deploy@example",
            ])
        #expect(try caller(ExampleSessions.session(.root)) == [iam + "root", "123456789012"])
        #expect(
            try caller(ExampleSessions.session(.user(ExampleSessions.user))) == [
                iam + "user/staff/bob", "AIDAEXAMPLEEXAMPLE222",
            ])
        #expect(
            try caller(ExampleSessions.session(.federatedUser(of: nil), name: "eve")) == [
                sts + "federated-user/eve", "123456789012:eve",
            ])

        let user = Principal(
            .user(ExampleSessions.user), in: Example.account, accessKeyID: Example.keyID, partition: "aws-x")
        #expect(
            [user.arn, user.userID] == ["arn:aws-x:iam::123456789012:user/staff/bob", "AIDAEXAMPLEEXAMPLE222"]
                && user.session == nil)
    }

    @Test func `secrets have AWS's format and are unique, even for the same key ID`() throws {
        let credentials = try (0..<100).map { _ in
            try tokens.issue(ExampleSessions.full, in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        }
        for made in credentials {
            #expect(made.secret.count == 40 && AccessKey.isWellFormed(secret: made.secret.bytes))
        }
        #expect(Set(credentials.map(\.secret.text)).count == 100 && Set(credentials.map(\.sessionToken)).count == 100)
        // The most recently opened token is cached, and no other token may match that cache entry.
        for made in credentials + credentials {
            #expect(tokens.open(made.sessionToken, of: made.accessKeyID)?.secret.text == made.secret.text)
        }
    }

    @Test func `each of 10,000 tokens keeps its principal object`() throws {
        let made = try (0..<10_000).map { number in
            try tokens.issue(ExampleSessions.session(.root), in: Example.account, accessKeyID: "ASIA\(number)")
        }
        func open(_ number: Int) -> Principal? {
            tokens.open(made[number].sessionToken, of: made[number].accessKeyID)?.principal
        }
        let principals = made.indices.map(open)
        #expect(made.indices.allSatisfy { principals[$0] != nil && open($0) === principals[$0] })
    }

    /// Every node must open tokens issued by any other, even when they run different releases.
    @Test func `tokens in earlier formats still open`() throws {
        for (token, session) in [
            (Self.stored.first, ExampleSessions.full), (Self.stored.second, ExampleSessions.withAccessKey),
        ] {
            let key = try #require(tokens.open(token, of: ExampleSessions.accessKeyID))
            #expect(key.principal.session == session && key.principal.account == Example.account)
            #expect(key.secret.text == Self.stored.secret)
        }
    }

    /// Recorded tokens, one for each format.
    private static let stored = (
        secret: "R0urCT273paw6BMACVE3KZTdjYOlJb/Ch0K5Sv36",
        first:
            "AQAAAAeijHzabd8jxRT-NeHLV1IkSmQZ7IT7RN2nO_ClWAPogKE99mTQgbILrZPm6b7aVrNvaM4-19OPNtGKJcbyBWoU4XYzpt0Uos_irbiWkJUhJ7nF4QCC"
            + "Z4D60mtJYCCe7CJR2RrsJl18Fops0nP8eqBedZuOxv18f7l4s4KyByFF17j-y45rELAj3xF-GQ1PqOyEwzaZvg1PQRT_FQXFCBE7xvMpVaLUz_1DgH71pPc-"
            + "rKGS2-tzwY_kavYSIyBzJk3YidgY-Lo52dVZlh76TuNiXakmwiAobXnJD2Oa2_3N_TqTBxT0NovCJPt2prp_xwAfOOh_YBaD0az-Ng4AjpVgSlfvLiHv8t7H"
            + "HP5S_CqmXeQ_0uCrn85nXLRj8UqfSWm8tIBqxiJUOTkqzt111MHMMN3qDV-RNcOrPhkgx6s1P8z-gq_g3LFOdenCWA3u3A8W7HnaVXVWWWCPyZmGw5azM_Un"
            + "8Ka7wNxy8XP7ZJwhAYycQtwD3a9ipBZJRQ5tKBQeLSVSHogNTTWgcfTlOTFVx3e5ecDaS0l5dBnspvsVvJRyD8zpyGC4nKlP4AkVq5jFL8I3rw3mtg9ixuc",
        second:
            "AgAAAAeijHzabd8jxRT-NeHLV1IkSmQZ7IT7RN2nO_ClWAPogKE99mTQgbILrZPm6b7aVrNvaM4-19OPNtGKJcbyBWoU4XYzpt0Uos_irbiWkJUhJ7nF4QCC"
            + "Z4D60mtJYCCe7CJR2RrsJl18Fops0nP8eqBedZuOxv18f7l4s4KyByFF17j-y45rELAj3xF-GQ1PqOyEwzaZvg1PQRT_FQXFCBE7xvMpVaLUz_1DgH71pPc-"
            + "rKGS2-tzwY_kavYSIyBzJk3YidgY-Lo52dVZlh76TuNiXakmwiAobXnJD2Oa2_3N_TqTBxT0NovCJPt2prp_xwAfOOh_YBaD0az-Ng4AjpVgSlfvLiHv8t7H"
            + "HP5S_CqmXeQ_0uCrn85nXLRj8UqfSWm8tIBqxiJUOTkqzt111MHMMN3qDV-RNcOrPhkgx6s1P8z-gq_g3LFOdenCWA3u3A8W7HnaVXVWWWCPyZmGw5azM_Un"
            + "8Ka7wNxy8XP7ZJwhAYycQtwD3a9ipBZJRQ5tKBQeLSVSHogNTTWgcfTlOTFVx3e5ecDaS0l5dBnspvsVvJRyD8zpyGC4nKlP4Dt6VBeAjFXO3kncJTxVTBnr"
            + "EO9GKjAJUJLdfrdeKVobHwndt3nHnq4q1s9AJ4VpTUR7"
    )

    // MARK: Invalid tokens

    @Test func `changing any bit invalidates a token`() throws {
        let credentials = try tokens.issue(
            ExampleSessions.session(.root), in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        let bytes = try #require(Base64URL.decode(credentials.sessionToken))
        for i in bytes.indices {
            for bit in 0..<8 {
                var other = bytes
                other[i] ^= 1 << UInt8(bit)
                if tokens.open(Base64URL.encode(other), of: credentials.accessKeyID) != nil {
                    Issue.record("byte \(i), bit \(bit)")
                }
            }
        }
        let text = credentials.sessionToken.utf8Array
        for i in text.indices {
            for bit in 0..<8 {
                var other = text
                other[i] ^= 1 << UInt8(bit)
                if tokens.open(String(decoding: other, as: UTF8.self), of: credentials.accessKeyID) != nil {
                    Issue.record("character \(i), bit \(bit)")
                }
            }
        }
    }

    @Test func `a truncated or extended token does not open`() throws {
        let credentials = try tokens.issue(
            ExampleSessions.session(.root), in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        for count in 0..<credentials.sessionToken.count {
            if tokens.open(String(credentials.sessionToken.prefix(count)), of: credentials.accessKeyID) != nil {
                Issue.record("\(count)")
            }
        }
        for end in ["A", "AAAA", "=", "\n"] {
            #expect(tokens.open(credentials.sessionToken + end, of: credentials.accessKeyID) == nil)
        }
        #expect(tokens.open(String(repeating: "A", count: 100_000), of: credentials.accessKeyID) == nil)
    }

    @Test func `a token is bound to its access key, cluster, region and master key`() throws {
        let credentials = try tokens.issue(
            ExampleSessions.full, in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        let other = try tokens.issue(ExampleSessions.full, in: Example.account, accessKeyID: "ASIAOTHEROTHEROTHER2")
        func opens(_ tokens: SessionTokens) -> Bool {
            tokens.open(credentials.sessionToken, of: credentials.accessKeyID) != nil
        }
        #expect(opens(tokens) && opens(ExampleSessions.tokens()) && opens(ExampleSessions.tokens(8, earlier: [7])))
        #expect(tokens.open(credentials.sessionToken, of: other.accessKeyID) == nil)
        #expect(tokens.open(other.sessionToken, of: credentials.accessKeyID) == nil)
        #expect(tokens.open(credentials.sessionToken, of: "") == nil)
        #expect(!opens(ExampleSessions.tokens(cluster: "1123456789abcdef0123456789abcdef")))
        #expect(!opens(ExampleSessions.tokens(region: "us-east-2")))
        #expect(!opens(ExampleSessions.tokens(8)) && !opens(ExampleSessions.tokens(8, earlier: [6])))
        let sameNumber = SessionTokens.MasterKey(number: 7, bytes: ExampleSessions.masterKey(8).bytes)
        #expect(
            !opens(
                SessionTokens(masterKey: sameNumber, cluster: "0123456789abcdef0123456789abcdef", region: "us-east-1")))
    }

    // MARK: Size

    @Test func `a token has 4,096 characters at most`() throws {
        var session = ExampleSessions.session(.role(id: "AROAEXAMPLEEXAMPLE222", name: "App"), name: "s")
        func count(_ byteCount: Int) throws -> Int {
            session.policy = String(repeating: "p", count: byteCount)
            return try tokens.issue(session, in: Example.account, accessKeyID: ExampleSessions.accessKeyID).sessionToken
                .utf8.count
        }
        // A session policy may have 2,048 characters, and ten ARNs still fit beside it.
        session.managedPolicyARNs = (0..<10).map { "arn:aws:iam::123456789012:policy/SomePolicyName\($0)" }
        #expect(try count(2_048) <= 4_096)
        let room = (4_096 - (try count(2_048))) * 3 / 4
        #expect(try count(2_048 + room) <= 4_096)
        let failure = #expect(throws: OversizedSessionToken.self) { try count(2_048 + room + 3) }
        let size = try #require(failure?.characterCount)
        #expect(4_097...4_100 ~= size)
        #expect(
            failure?.message
                == "Serialized token too large for session. Token size of \(size) bytes exceeds the maximum allowed limit of 4096 bytes."
        )
    }

    // MARK: Base64

    @Test(arguments: [
        ("", ""), ("f", "Zg"), ("fo", "Zm8"), ("foo", "Zm9v"), ("foob", "Zm9vYg"), ("fooba", "Zm9vYmE"),
        ("foobar", "Zm9vYmFy"),
        ("\u{0}\u{10}\u{3f}", "ABA_"), (">>>", "Pj4-"),
    ])
    func `tokens are base64url`(text: String, encoded: String) {
        #expect(Base64URL.encode(text.utf8Array) == encoded)
        #expect(Base64URL.decode(encoded) == text.utf8Array)
    }

    @Test(arguments: ["Z", "Zh", "Zm9", "Zg==", "Zm9v\n", "Zm+v", "Zm/v", "Zm9vY", " Zg", "Z\u{e9}"])
    func `non-canonical base64url is refused`(encoded: String) { #expect(Base64URL.decode(encoded) == nil) }
}

extension SecretBytes {
    var text: String { withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}
