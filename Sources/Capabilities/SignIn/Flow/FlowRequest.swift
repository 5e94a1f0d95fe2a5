internal import Encodings
internal import HTTPServer
internal import NIOCore

/// A copy of the parts of an HTTP request that the sign-in steps need. The request's own bytes are only valid during
/// the current event loop callback.
struct FlowRequest: Sendable {
    /// Large enough for a sealed ``Person`` and the rest of the form.
    static let bodyByteCountMax = 2 * Person.byteCountMax

    let query: String
    /// Empty if the body exceeds ``bodyByteCountMax``.
    let body: String
    let dpopProof: String?
    let origin: SignInOrigin
    /// The rate-limiting key: the IPv4 address or the IPv6 /48 prefix, since a single party can control that much.
    let network: [UInt8]
    /// `https://HOST[:PORT]`, built from the client's Host header.
    let baseURL: String
    /// Whether the node's certificate covers the host in ``baseURL``. The sender controls the Host header, and may have
    /// copied it from a request to another server. Without this check, that server could replay a DPoP proof that a
    /// client sent to it by mistake.
    private let isKnownHost: Bool
    private let cookies: String

    init(_ request: borrowing HTTPRequest, knownHosts: [String]) {
        query = request.query
        body =
            request.bodyByteCount > Self.bodyByteCountMax
            ? "" : request.withBody { $0.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
        dpopProof = request.header("dpop")
        cookies = request.header("cookie") ?? ""
        origin = SignInOrigin(address: request.remoteAddress?.addressText, userAgent: request.header("user-agent"))
        network = Self.network(of: request.remoteAddress)
        let host = request.header("host")?.lowercased() ?? ""
        baseURL = "https://" + host.dropLast(host.hasSuffix(":443") ? 4 : 0)
        let name = host.hasPrefix("[") ? host.dropFirst().prefix { $0 != "]" } : host.prefix { $0 != ":" }
        isKnownHost = knownHosts.contains { $0.lowercased() == name }
    }

    func cookie(_ name: String) -> String? {
        let pairs = cookies.split(separator: ";").map { $0.drop { $0 == " " } }
        return pairs.first { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
    }

    /// Returns the accepted spellings of the URL for `path`: under the public URL, and under the node's own address if
    /// the client used it.
    func urls(of path: String, _ settings: SignInSettings) -> [String] {
        ([settings.publicUrl] + (isKnownHost ? [baseURL] : [])).flatMap { [$0 + path, $0 + ":443" + path] }
    }

    static func network(of address: SocketAddress?) -> [UInt8] {
        switch address {
        case .v4(let peer): return withUnsafeBytes(of: peer.address) { Array($0[4..<8]) }
        case .v6(let peer):
            // The address follows the family, port and flow label: see ipv6(7).
            let bytes = withUnsafeBytes(of: peer.address) { Array($0[8..<24]) }
            let isMapped = bytes.starts(with: [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF])
            return Array(isMapped ? bytes.suffix(4) : bytes.prefix(6))
        case .unixDomainSocket, nil: return []
        }
    }
}

/// The parameters of a query or a form.
struct FormFields {
    private static let countMax = 32

    private var values: [String: String] = [:]

    /// - Throws: ``FlowRefusal`` if there are too many parameters, or if a name occurs twice (RFC 6749, section 3.1).
    init(_ text: String) throws(FlowRefusal) {
        func decoded(_ part: Substring.UTF8View) -> String {
            let text = String(decoding: part.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }, as: UTF8.self)
            return String(decoding: text.percentDecoded, as: UTF8.self)
        }
        let pairs = text.utf8.split(separator: UInt8(ascii: "&"), maxSplits: Self.countMax)
        guard pairs.count <= Self.countMax else { throw .invalidRequest("The request has too many parameters.") }
        for pair in pairs {
            let name = pair.prefix { $0 != UInt8(ascii: "=") }
            guard values.updateValue(decoded(pair.dropFirst(name.count + 1)), forKey: decoded(name)) == nil else {
                throw .invalidRequest("The request has a parameter twice.")
            }
        }
    }

    /// Returns nil if the parameter is missing or empty.
    subscript(name: String) -> String? { values[name].flatMap { $0.isEmpty ? nil : $0 } }

    static func encode(_ fields: KeyValuePairs<String, String>) -> String {
        fields.map { "\($0)=\($1.percentEncoded)" }.joined(separator: "&")
    }
}
