internal import ByteCodec
package import Crypto
internal import Encodings
internal import Threads

/// Issues and opens the session tokens of temporary credentials.
///
/// A token carries the whole session, sealed under a cluster key, and the secret access key is derived from that key
/// and the token's salt. Any node can therefore identify the signer without a lookup, and issuing credentials writes no
/// state.
///
/// The layout, in base64url, is:
/// `format | master key number (4) | salt (16) | nonce (12) | sealed key id, account and session | tag (16)`
///
/// Format 2 includes the long-term key that opened the session. Format 1 does not, and is still written for sessions
/// without one. In either format, the sealed part may start with padding.
///
/// Each token has its own key, derived from its salt, so the limit on random nonces is never reached. Thread-safe.
package final class SessionTokens: Sendable {
    /// A cluster key under which tokens are issued.
    package struct MasterKey: Sendable {
        /// The key's number among all past and present master keys.
        package var number: UInt32
        /// 32 bytes, used for nothing else.
        package var bytes: SecretBytes
        /// Upper bounds on the times of sessions that this key covers, in seconds since 1970. They keep anyone who
        /// obtains a retired key from using it indefinitely.
        package var issuedAtMax = Int64.max
        package var expiresAtMax = Int64.max

        package init(number: UInt32, bytes: SecretBytes) {
            self.number = number
            self.bytes = bytes
        }
    }

    /// Maximum token length in characters, the same as AWS's (iam-api.md 10.2).
    package static let characterCountMax = 4_096

    private static let formatWithoutKey: UInt8 = 1
    private static let formatWithKey: UInt8 = 2
    /// Differs from the first byte of the contents, which is the length of an access key ID.
    private static let paddingByte: UInt8 = 0xFF
    private static let saltOffset = 5
    private static let nonceOffset = saltOffset + 16
    private static let payloadOffset = nonceOffset + AESGCM.nonceByteCount

    private let currentKey: SessionKey
    private let keysByNumber: [UInt32: SessionKey]
    private let partition: String
    /// Additional authenticated data that binds each token to its purpose, cluster and region. It is not stored in the
    /// token.
    private let associatedData: [UInt8]
    /// Opened tokens by access key ID. The cache makes a session nearly as cheap as a long-term key, and lets all its
    /// requests share one principal.
    private let cache = SharedCache<String, (token: String, key: AccessKey)>(countMax: Principal.cachedCountMax)

    /// - Parameter masterKey: The key for new tokens.
    /// - Parameter otherKeys: Further keys whose tokens are accepted. Omitting a key invalidates all its tokens.
    /// - Parameter partition: The partition to use in callers' ARNs.
    package init(
        masterKey: MasterKey, otherKeys: [MasterKey] = [], cluster: String, region: String, partition: String = "aws"
    ) {
        currentKey = SessionKey(masterKey)
        keysByNumber = Dictionary(
            (otherKeys.map(SessionKey.init) + [currentKey]).map { ($0.number, $0) }, uniquingKeysWith: { $1 })
        self.partition = partition
        var aad: [UInt8] = []
        for field in ["conclave/v1/session-token", cluster, region] { aad.write(field) }
        self.associatedData = aad
    }

    /// Issues credentials for a session in an account.
    ///
    /// - Parameter accessKeyID: A fresh temporary key ID (`ASIA...`).
    /// - Parameter minimumSize: The least number of characters in the token.
    /// - Throws: ``OversizedSessionToken`` if the policies and tags do not fit into a token.
    package func issue(
        _ session: Session, in account: String, accessKeyID: String, paddedTo minimumSize: Int = 0
    ) throws(OversizedSessionToken) -> TemporaryCredentials {
        let saltAndNonce = SecureRandom.bytes(Self.payloadOffset - Self.saltOffset)
        let salt = Array(saltAndNonce.prefix(Self.nonceOffset - Self.saltOffset))
        var token = [session.longTermKey == nil ? Self.formatWithoutKey : Self.formatWithKey]
        token.write(currentKey.number)
        token += saltAndNonce
        var payload: [UInt8] = []
        payload.write(accessKeyID)
        payload.write(account)
        session.encode(to: &payload)
        // Base64 writes four characters for three bytes.
        let unpaddedByteCount = token.count + payload.count + AESGCM.tagByteCount
        let paddingCount = max(0, (minimumSize * 3 + 3) / 4 - unpaddedByteCount)
        payload.insert(contentsOf: repeatElement(Self.paddingByte, count: paddingCount), at: 0)
        let aad = associatedData
        currentKey.withTokenKey(salt.span.bytes) {
            AESGCM.seal(
                payload.span.bytes, key: $0, nonce: saltAndNonce.span.bytes.extracting(salt.count..<saltAndNonce.count),
                aad: aad.span.bytes, appendingTo: &token
            )
        }
        let text = Base64URL.encode(token)
        guard text.utf8.count <= Self.characterCountMax else {
            throw OversizedSessionToken(characterCount: text.utf8.count)
        }
        return TemporaryCredentials(
            accessKeyID: accessKeyID, secret: currentKey.secretAccessKey(salt.span.bytes), sessionToken: text,
            unpaddedTokenSize: (unpaddedByteCount * 4 + 2) / 3, expiresAt: session.expiresAt)
    }

    /// Returns the access key for a token, even an expired one; the verifier checks expiry after the signature.
    ///
    /// - Returns: Nil if the token was not issued by this cluster in this region, was modified, or belongs to another
    ///   access key.
    package func open(_ token: String, of accessKeyID: String) -> AccessKey? {
        if let cached = cache.value(for: accessKeyID, where: { $0.token == token }) { return cached.key }
        guard let key = openUncached(token, of: accessKeyID) else { return nil }
        cache.insert((token, key), for: accessKeyID)
        return key
    }

    private func openUncached(_ token: String, of accessKeyID: String) -> AccessKey? {
        guard token.utf8.count <= Self.characterCountMax, let token = Base64URL.decode(token.utf8.span.bytes),
            token.count >= Self.payloadOffset + AESGCM.tagByteCount,
            Self.formatWithoutKey...Self.formatWithKey ~= token[0],
            let key = keysByNumber[token[1..<Self.saltOffset].reduce(0) { $0 << 8 | UInt32($1) }]
        else { return nil }
        let salt = Array(token[Self.saltOffset..<Self.nonceOffset])
        guard let payload = decryptPayload(token.span.bytes, salt, key) else { return nil }
        let hasKey = token[0] == Self.formatWithKey
        let contents = try? ByteReader.decode(payload.span.bytes) { reader throws(DecodingFailure) in
            (
                accessKeyID: try reader.text(), account: try reader.text(),
                session: try Session(decoding: &reader, hasKey: hasKey)
            )
        }
        guard let contents, contents.accessKeyID == accessKeyID, key.isValid(for: contents.session) else { return nil }
        let principal = Principal(
            .session(contents.session), in: contents.account, accessKeyID: accessKeyID, partition: partition)
        return AccessKey(secret: key.secretAccessKey(salt.span.bytes).forCaching(), of: principal, generation: 0)
    }

    private func decryptPayload(_ token: RawSpan, _ salt: [UInt8], _ key: SessionKey) -> [UInt8]? {
        var payload: [UInt8] = []
        let aad = associatedData
        do throws(CryptoError) {
            try key.withTokenKey(salt.span.bytes) { key throws(CryptoError) in
                try AESGCM.open(
                    token.extracting(Self.payloadOffset..<token.byteCount), key: key,
                    nonce: token.extracting(Self.nonceOffset..<Self.payloadOffset),
                    aad: aad.span.bytes, into: &payload)
            }
        } catch { return nil }
        payload.removeFirst(payload.prefix { $0 == Self.paddingByte }.count)
        return payload
    }
}

/// The credentials that AWS Security Token Service returns to a caller.
package struct TemporaryCredentials: Sendable {
    package let accessKeyID: String
    package let secret: SecretBytes
    package let sessionToken: String
    package let unpaddedTokenSize: Int
    /// In seconds since 1970.
    package let expiresAt: Int64
}

/// PackedPolicyTooLarge: a session has more policies and tags than fit into its token.
package struct OversizedSessionToken: Error, Hashable, Sendable {
    /// The length that the token would have had.
    package let characterCount: Int

    /// AWS's error message.
    package var message: String {
        "Serialized token too large for session. Token size of \(characterCount) bytes exceeds the maximum allowed limit of "
            + "\(SessionTokens.characterCountMax) bytes."
    }
}
