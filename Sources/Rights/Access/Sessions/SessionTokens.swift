internal import ByteCodec
package import Crypto
internal import Encodings
internal import Threads

/// Makes and opens the session tokens of temporary credentials.
///
/// A token carries everything that it stands for, sealed under a key of the cluster, and the secret access key follows from that key and
/// the token's salt. So any node knows who signed a request without looking it up, and making credentials writes nothing.
///
///     format | number of the master key (4) | salt (16) | nonce (12) | key id, account and session, sealed | tag (16)        in base64url
///
/// Format 2 names the long-term key with which the session was opened; format 1, which is still written for sessions without one, does not.
///
/// Each token has a key of its own, derived with its salt, so no limit on random nonces is ever reached. Safe from any thread.
package final class SessionTokens: Sendable {
    /// A key of the cluster that tokens are made under.
    package struct MasterKey: Sendable {
        /// Its number among those that there were.
        package var number: UInt32
        /// 32 bytes, used for nothing else.
        package var bytes: SecretBytes
        /// Bounds on the sessions that it vouches for, in seconds since 1970. They keep whoever has a retired key from using it for ever.
        package var issuedAtMax = Int64.max
        package var expiresAtMax = Int64.max

        package init(number: UInt32, bytes: SecretBytes) {
            self.number = number
            self.bytes = bytes
        }
    }

    /// Longest token, in characters: AWS's own limit (iam-api.md 10.2).
    package static let characterCountMax = 4_096
    /// Most opened tokens that are kept; when there are more, all are dropped and opened again.
    static let openedCountMax = 4_096

    private static let format: UInt8 = 1
    private static let formatWithKey: UInt8 = 2
    private static let saltOffset = 5
    private static let nonceOffset = saltOffset + 16
    private static let claimsOffset = nonceOffset + AESGCM.nonceByteCount

    private let current: SessionKey
    private let keys: [UInt32: SessionKey]
    private let partition: String
    /// Says where tokens are good, and for what: authenticated with each, and not in it.
    private let place: [UInt8]
    /// By access key id. A session then costs hardly more than a long-term key, and its caller is one object for all its requests.
    private let opened = SharedCache<String, (token: String, key: AccessKey)>(countMax: openedCountMax)

    /// - Parameters:
    ///   - masterKey: Makes new tokens.
    ///   - others: Keys whose tokens open, too. Without a key all its tokens are worth nothing.
    ///   - partition: That of callers' ARNs.
    package init(masterKey: MasterKey, others: [MasterKey] = [], cluster: String, region: String, partition: String = "aws") {
        current = SessionKey(masterKey)
        keys = Dictionary((others.map(SessionKey.init) + [current]).map { ($0.number, $0) }, uniquingKeysWith: { $1 })
        self.partition = partition
        var place: [UInt8] = []
        for field in ["conclave/v1/session-token", cluster, region] { place.write(field) }
        self.place = place
    }

    /// New credentials for a session in an account.
    ///
    /// - Parameter accessKeyID: New, and that of a temporary key: `ASIA...`.
    /// - Throws: ``OversizedSessionToken`` for more policies and tags than a token holds.
    package func issue(
        _ session: Session, in account: String, accessKeyID: String
    ) throws(OversizedSessionToken) -> TemporaryCredentials {
        let random = SecureRandom.bytes(Self.claimsOffset - Self.saltOffset)
        let salt = Array(random.prefix(Self.nonceOffset - Self.saltOffset))
        var token = [session.key == nil ? Self.format : Self.formatWithKey]
        token.write(current.number)
        token += random
        var claims: [UInt8] = []
        claims.write(accessKeyID)
        claims.write(account)
        session.encode(to: &claims)
        let place = place
        current.withTokenKey(salt.span.bytes) {
            AESGCM.seal(
                claims.span.bytes, key: $0, nonce: random.span.bytes.extracting(salt.count..<random.count), aad: place.span.bytes, appendingTo: &token
            )
        }
        let text = Base64URL.encode(token)
        guard text.utf8.count <= Self.characterCountMax else { throw OversizedSessionToken(characterCount: text.utf8.count) }
        return TemporaryCredentials(
            accessKeyID: accessKeyID, secret: current.secret(salt.span.bytes), sessionToken: text, expiresAt: session.expiresAt)
    }

    /// The access key that a token belongs to, whether it has expired or not; that is the verifier's to judge, after the signature.
    ///
    /// - Returns: Nil for what this cluster did not make here, for a token that was changed, and for one that belongs to another key.
    package func open(_ token: String, of accessKeyID: String) -> AccessKey? {
        if let known = opened.value(for: accessKeyID, where: { $0.token == token }) { return known.key }
        guard let key = read(token, of: accessKeyID) else { return nil }
        opened.insert((token, key), for: accessKeyID)
        return key
    }

    private func read(_ token: String, of accessKeyID: String) -> AccessKey? {
        guard token.utf8.count <= Self.characterCountMax, let token = Base64URL.decode(token.utf8.span.bytes),
            token.count >= Self.claimsOffset + AESGCM.tagByteCount, Self.format...Self.formatWithKey ~= token[0],
            let key = keys[token[1..<Self.saltOffset].reduce(0) { $0 << 8 | UInt32($1) }]
        else { return nil }
        let salt = Array(token[Self.saltOffset..<Self.nonceOffset])
        guard let claims = open(token.span.bytes, salt, key) else { return nil }
        let hasKey = token[0] == Self.formatWithKey
        let contents = try? ByteReader.decode(claims.span.bytes) { reader throws(DecodingFailure) in
            (accessKeyID: try reader.text(), account: try reader.text(), session: try Session(decoding: &reader, hasKey: hasKey))
        }
        guard let contents, contents.accessKeyID == accessKeyID, key.vouches(for: contents.session) else { return nil }
        let principal = Principal(.session(contents.session), in: contents.account, accessKeyID: accessKeyID, partition: partition)
        return AccessKey(secret: key.secret(salt.span.bytes), of: principal, generation: 0)
    }

    private func open(_ token: RawSpan, _ salt: [UInt8], _ key: SessionKey) -> [UInt8]? {
        var claims: [UInt8] = []
        let place = place
        do throws(CryptoError) {
            try key.withTokenKey(salt.span.bytes) { key throws(CryptoError) in
                try AESGCM.open(
                    token.extracting(Self.claimsOffset..<token.byteCount), key: key, nonce: token.extracting(Self.nonceOffset..<Self.claimsOffset),
                    aad: place.span.bytes, into: &claims)
            }
        } catch { return nil }
        return claims
    }
}

/// What a caller of AWS Security Token Service gets.
package struct TemporaryCredentials: Sendable {
    package let accessKeyID: String
    package let secret: SecretBytes
    package let sessionToken: String
    /// In seconds since 1970.
    package let expiresAt: Int64
}

/// PackedPolicyTooLarge: a session has more policies and tags than fit into its token.
package struct OversizedSessionToken: Error, Hashable, Sendable {
    /// What the token would have.
    package let characterCount: Int

    /// AWS's sentence.
    package var message: String {
        "Serialized token too large for session. Token size of \(characterCount) bytes exceeds the maximum allowed limit of "
            + "\(SessionTokens.characterCountMax) bytes."
    }
}
