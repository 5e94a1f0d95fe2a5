internal import ByteCodec
internal import Crypto
internal import Encodings
internal import State

/// Sealed state that one sign-in step passes to the next through the browser or the client.
protocol SignInTicket {
    /// The label that ``TicketCipher`` binds into the ticket, so that a ticket of one kind cannot be used as another.
    static var purpose: String { get }

    init(from reader: inout ByteReader) throws(DecodingFailure)
    func write(to bytes: inout [UInt8])
}

extension TicketCipher {
    /// Seals a ticket. It opens only under the same issuer and client ID, so that a provider never receives a code that
    /// another provider issued.
    func seal<Kind: SignInTicket>(_ ticket: Kind, under settings: SignInSettings, until expiry: Timestamp)
        throws(SignInFailure) -> String
    {
        var bytes: [UInt8] = []
        ticket.write(to: &bytes)
        return try seal(bytes, for: Self.purpose(Kind.self, settings), until: expiry)
    }

    func open<Kind: SignInTicket>(_ kind: Kind.Type, _ text: String, under settings: SignInSettings, at now: Timestamp)
        -> Kind?
    {
        guard let bytes = open(text, for: Self.purpose(kind, settings), at: now) else { return nil }
        return try? ByteReader.decode(bytes.span.bytes, Kind.init(from:))
    }

    private static func purpose(_ kind: (some SignInTicket).Type, _ settings: SignInSettings) -> String {
        "\(kind.purpose) \(settings.issuer) \(settings.clientId)"
    }
}

extension OAuthAuthorizationRequest: SignInTicket {
    static let purpose = "authorization"
}

/// The OAuth `state` parameter, which the provider receives and passes back.
struct StateTicket: SignInTicket {
    static let purpose = "state"

    let authorization: OAuthAuthorizationRequest
    /// The digest of the cookie of the browser that started the sign-in.
    let cookieDigest: Digest
    private let seed: [UInt8]

    init(_ authorization: OAuthAuthorizationRequest, cookieDigest: Digest) {
        self.authorization = authorization
        self.cookieDigest = cookieDigest
        seed = SecureRandom.bytes(Digest.byteCount)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        authorization = try OAuthAuthorizationRequest(from: &reader)
        cookieDigest = try reader.sha256()
        seed = try reader.bytes(Digest.byteCount)
    }

    func write(to bytes: inout [UInt8]) {
        authorization.write(to: &bytes)
        bytes.write(raw: cookieDigest.bytes + seed)
    }

    /// The cluster's own PKCE verifier for its exchange with the provider.
    var verifier: String { derived("verifier") }
    var nonce: String { derived("nonce") }

    private func derived(_ name: String) -> String {
        Base64URL.encode("\(name) \(Base64URL.encode(seed))".sha256.bytes)
    }
}

/// The hidden field of the role selection form.
struct RoleChoiceTicket: SignInTicket {
    static let purpose = "choice"

    let authorization: OAuthAuthorizationRequest
    let cookieDigest: Digest
    let person: Person

    init(_ state: StateTicket, _ person: Person) {
        authorization = state.authorization
        cookieDigest = state.cookieDigest
        self.person = person
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        authorization = try OAuthAuthorizationRequest(from: &reader)
        cookieDigest = try reader.sha256()
        person = try Person(from: &reader)
    }

    func write(to bytes: inout [UInt8]) {
        authorization.write(to: &bytes)
        bytes.write(raw: cookieDigest.bytes)
        person.write(to: &bytes)
    }
}

/// The authorization code that a client redeems. AWS's clients accept at most 512 characters.
struct CodeTicket: SignInTicket {
    static let purpose = "code"

    let sessionID: [UInt8]
    let client: FlowClient
    let redirectDigest: Digest
    let challenge: Digest

    init(sessionID: [UInt8], _ authorization: OAuthAuthorizationRequest) {
        self.sessionID = sessionID
        client = authorization.client
        redirectDigest = authorization.redirectURI.sha256
        challenge = Digest(bytes32: authorization.challenge.span.bytes)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        sessionID = try reader.field()
        client = try reader.enumCase()
        redirectDigest = try reader.sha256()
        challenge = try reader.sha256()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(field: sessionID)
        bytes.write(client.rawValue)
        bytes.write(raw: redirectDigest.bytes + challenge.bytes)
    }
}

/// The refresh token. It is useless without the key that the session is bound to.
///
/// It is not rotated on use, because several programs share one cache file.
struct RefreshTicket: SignInTicket {
    static let purpose = "refresh"

    let sessionID: [UInt8]
    let client: FlowClient

    init(sessionID: [UInt8], client: FlowClient) {
        self.sessionID = sessionID
        self.client = client
    }
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        sessionID = try reader.field()
        client = try reader.enumCase()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(field: sessionID)
        bytes.write(client.rawValue)
    }
}

/// The cookie of a browser in which someone was admitted to a role before. It only grants a separate allowance in
/// ``CodeRedemptionLimiter``.
struct ReturningUserTicket: SignInTicket {
    static let purpose = "visitor"

    /// The user's ``Person/subjectDigest``.
    let subjectDigest: [UInt8]

    init(_ person: Person) { subjectDigest = person.subjectDigest }
    init(from reader: inout ByteReader) throws(DecodingFailure) { subjectDigest = try reader.field() }

    func write(to bytes: inout [UInt8]) { bytes.write(field: subjectDigest) }
}

extension String {
    var sha256: Digest { SHA256.hash(utf8.span.bytes) }

    /// The string in Base64, with the standard alphabet and padding.
    var base64: String {
        let bytes = Array(utf8)
        let count = Base64.encodedCount(utf8.count)
        return String(unsafeUninitializedCapacity: count) { text in
            bytes.withUnsafeBytes {
                Base64.encode($0, into: UnsafeMutableRawBufferPointer(start: text.baseAddress, count: count))
            }
            return count
        }
    }
}

extension ByteReader {
    fileprivate mutating func sha256() throws(DecodingFailure) -> Digest {
        let bytes = try bytes(Digest.byteCount)
        return Digest(bytes32: bytes.span.bytes)
    }
}
