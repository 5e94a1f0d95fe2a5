internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Encodings
internal import State

/// The OAuth clients that can request a session. All are public clients (no secret), and each allows one kind of
/// redirect URI.
enum FlowClient: UInt8, CaseIterable {
    case console = 1
    case sameDevice = 2
    /// `aws login --remote`.
    case crossDevice = 3

    var id: String {
        switch self {
        case .console: "arn:aws:signin:::console/conclave"
        case .sameDevice: "arn:aws:signin:::devtools/same-device"
        case .crossDevice: "arn:aws:signin:::devtools/cross-device"
        }
    }

    /// The display name stored in ``SignInSession/client``.
    var name: String { self == .console ? "console" : "command line" }

    static func named(_ id: String?) throws(FlowRefusal) -> Self {
        guard let client = allCases.first(where: { $0.id == id }) else {
            throw .invalidRequest("The client id is not that of the console or the AWS CLI.")
        }
        return client
    }
}

/// An OAuth authorization request (RFC 6749, section 4.1.1; RFC 7636). It is carried, sealed, through every step in the
/// browser.
struct OAuthAuthorizationRequest: Equatable, Sendable {
    private static let loopback = (start: "http://127.0.0.1:", end: "/oauth/callback")
    private static let stateByteCountMax = 128

    let client: FlowClient
    let redirectURI: String
    let state: String
    /// The PKCE challenge: the SHA-256 of the verifier that the client must present with the code.
    let challenge: [UInt8]

    /// - Parameter confirmationURLs: The URLs under which this cluster serves ``FlowPath/confirmation``.
    init(_ query: FormFields, publicUrl: String, confirmationURLs: [String]) throws(FlowRefusal) {
        client = try FlowClient.named(query["client_id"])
        redirectURI = query["redirect_uri"] ?? ""
        let isAllowed =
            switch client {
            case .console: redirectURI == publicUrl + FlowPath.console
            case .sameDevice: Self.isLoopback(redirectURI)
            case .crossDevice: confirmationURLs.contains(redirectURI.lowercased())
            }
        guard isAllowed else {
            throw .invalidRequest("The link would send your sign-in to an address that is not allowed.")
        }
        guard query["response_type"] == "code", query["scope"] == "openid" else {
            throw .invalidRequest("The link must have response_type=code and scope=openid.")
        }
        guard let state = query["state"], state.isVisibleASCII, state.utf8.count <= Self.stateByteCountMax else {
            throw .invalidRequest("The link must have a state of 1 to \(Self.stateByteCountMax) ASCII characters.")
        }
        // "SHA-256" is AWS's name for the standard method "S256".
        guard ["SHA-256", "S256"].contains(query["code_challenge_method"]), let text = query["code_challenge"],
            let challenge = Base64URL.decode(text.utf8.span.bytes), challenge.count == Digest.byteCount
        else { throw .invalidRequest("The link must have a whole code_challenge, with the method SHA-256.") }
        self.state = state
        self.challenge = challenge
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        client = try reader.enumCase()
        redirectURI = try reader.text()
        state = try reader.text()
        challenge = try reader.bytes(Digest.byteCount)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(client.rawValue)
        bytes.write(redirectURI)
        bytes.write(state)
        bytes.write(raw: challenge)
    }

    /// The origin on which a same-device CLI listens; nil for other clients.
    var loopbackOrigin: String? { client == .sameDevice ? String(redirectURI.dropLast(Self.loopback.end.count)) : nil }

    /// Returns the URL that delivers a result to the client; nil if the user has to paste the code. The console
    /// receives the result in the URL fragment, which never reaches proxy logs.
    func redirectLocation(with name: String, _ value: String) -> String? {
        client == .crossDevice
            ? nil : redirectURI + (client == .console ? "#" : "?") + FormFields.encode([name: value, "state": state])
    }

    var cancelLocation: String? { redirectLocation(with: "error", "access_denied") }

    private static func isLoopback(_ url: String) -> Bool {
        guard let port = UInt16(url.dropFirst(loopback.start.count).dropLast(loopback.end.count)), port > 0 else {
            return false
        }
        return url == "\(loopback.start)\(port)\(loopback.end)"
    }
}

enum FlowPath {
    static let description = "/v1/sign-in"
    static let ca = "/v1/sign-in/ca"
    static let authorize = "/v1/authorize"
    static let callback = "/v1/callback"
    static let confirmation = "/v1/sessions/confirmation"
    static let token = "/v1/token"
    static let revoke = "/v1/revoke"
    static let console = "/console"
}
