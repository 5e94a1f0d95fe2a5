internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import TLS

/// An `aws login` session: its credentials, and the token and key that renew them.
package struct LoginToken: Sendable {
    static let secretMembers = ["secretAccessKey", "refreshToken", "dpopKey"]

    package let credentials: AccessCredentials
    let clientID: String
    let refreshToken: SecretBytes
    let key: ES256Key
    /// The cache file's content, including members that only other programs use.
    private let members: [JSONMember]

    init?(cached text: SecretBytes) {
        guard case .object(let members)? = try? JSONReader.read(text.bytes, secretMembers: Self.secretMembers) else {
            return nil
        }
        self.init(members)
    }

    /// Creates a token from the response to an authorization code grant.
    init?(answer: JSONValue, clientID: String, key: ES256Key, at now: Int64) {
        guard let idToken = answer["idToken"], let pem = try? key.pem(), let subject = Self.claim("sub", of: idToken),
            subject.isVisibleASCII, let arn = ARN(subject)
        else { return nil }
        let fixedMembers: KeyValuePairs<String, JSONValue> = [
            "tokenType": answer["tokenType"] ?? .string("aws_sigv4"), "clientId": .string(clientID), "idToken": idToken,
            "dpopKey": .secret(pem),
        ]
        self.init(fixedMembers.map(JSONMember.init), answer: answer, account: .string(arn.account), at: now)
    }

    private init?(_ existingMembers: [JSONMember], answer: JSONValue, account: JSONValue, at now: Int64) {
        guard let seconds = answer["expiresIn"]?.integer(in: 1...86_400), let refreshToken = answer["refreshToken"]
        else { return nil }
        let expiry = UTCTime(millisecondsSince1970: (now + Int64(seconds)) * 1_000).text.prefix(19) + "Z"
        let accessTokenMembers =
            ["accessKeyId", "secretAccessKey", "sessionToken"].map {
                JSONMember(name: $0, value: answer["accessToken"]?[$0] ?? .null)
            }
            + [
                JSONMember(name: "accountId", value: account),
                JSONMember(name: "expiresAt", value: .string(String(expiry))),
            ]
        let newMembers = [
            JSONMember(name: "accessToken", value: .object(accessTokenMembers)),
            JSONMember(name: "refreshToken", value: refreshToken),
        ]
        self.init(newMembers + existingMembers.filter { member in !newMembers.contains { $0.name == member.name } })
    }

    private init?(_ members: [JSONMember]) {
        let json = JSONValue.object(members)
        guard let accessToken = json["accessToken"], let id = accessToken["accessKeyId"]?.text,
            case .secret(let secret)? = accessToken["secretAccessKey"],
            let token = accessToken["sessionToken"]?.text, id.isVisibleASCII, token.isVisibleASCII,
            let expiry = accessToken["expiresAt"]?.text.flatMap({ UTCTime(rfc3339: $0) })?.secondsSince1970,
            let clientID = json["clientId"]?.text,
            case .secret(let refreshToken)? = json["refreshToken"], case .secret(let pem)? = json["dpopKey"],
            let key = try? ES256Key(pem: pem)
        else { return nil }
        credentials = AccessCredentials(accessKeyID: id, secret: secret, sessionToken: token, expiry: expiry)
        self.clientID = clientID
        self.refreshToken = refreshToken
        self.key = key
        self.members = members
    }

    /// Returns the token updated with the response to a refresh token grant.
    func renewed(by answer: JSONValue, at now: Int64) -> LoginToken? {
        LoginToken(
            members, answer: answer, account: JSONValue.object(members)["accessToken"]?["accountId"] ?? .null, at: now)
    }

    /// The content of the token's cache file.
    var cacheFileContent: SecretBytes {
        var json = JSONWriter(capacity: 8_192)
        JSONValue.object(members).write(to: &json)
        let text = json.finish()
        defer { text.wipe() }
        return SecretBytes(copying: text.readableBytesSpan)
    }

    /// The ARN by which a profile refers to the session.
    package var sessionARN: String? { Self.claim("sub", of: JSONValue.object(members)["idToken"]) }

    /// The public URL of the cluster that issued the session.
    var issuer: String? { Self.claim("iss", of: JSONValue.object(members)["idToken"]) }

    /// Whether the user signed in to AWS itself.
    package var isIssuedByAWS: Bool { issuer.map { AWSHost.isAWS(HTTPSURL($0)?.endpoint.address.host ?? $0) } ?? false }

    /// Reads a claim without verifying the token, which came from the cluster over TLS and is not used for access
    /// decisions.
    private static func claim(_ name: String, of idToken: JSONValue?) -> String? {
        guard let parts = idToken?.text?.split(separator: ".", omittingEmptySubsequences: false), parts.count == 3
        else { return nil }
        let payload = String(parts[1].prefix { $0 != "=" })
        return Base64URL.decode(payload.utf8.span.bytes).flatMap { try? JSONReader.read($0.span.bytes) }?[name]?.text
    }
}
