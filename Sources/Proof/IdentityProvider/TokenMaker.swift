internal import Access
internal import Encodings

/// Builds identity provider tokens for tests, including malformed ones.
package struct TokenMaker: Sendable {
    package static let issuer = "https://oidc.example.com/id/ABC"
    package static let now: Int64 = 1_789_123_698

    package var key = ProviderKey.rsa
    /// Header parameters by name. Each value, here and in `claims`, is JSON text.
    package var header = ["alg": #""RS256""#, "kid": #""one""#, "typ": #""JWT""#]
    package var claims = [
        "iss": "\"\(issuer)\"", "aud": #""sts.amazonaws.com""#, "sub": #""system:serviceaccount:ns:app""#,
        "iat": "\(now - 10)",
        "exp": "\(now + 900)",
    ]

    package init() {}

    package static func jsonObject(_ members: [String: String]) -> String {
        "{" + members.sorted { $0.key < $1.key }.map { "\"\($0)\":\($1)" }.joined(separator: ",") + "}"
    }

    package var token: String {
        let text = [header, claims].map { Base64URL.encode(Array(Self.jsonObject($0).utf8)) }.joined(separator: ".")
        let shaBitCount = header["alg"].flatMap { Int($0.dropLast().suffix(3)) } ?? 256
        return text + "." + Base64URL.encode(key.sign(text, sha: shaBitCount))
    }

    /// Builds a provider's JWK set. `members` are added to every key, replacing members of the same name.
    package static func keySet(_ keys: [(id: String, key: ProviderKey)], adding members: [String: String] = [:])
        -> String
    {
        let keys = keys.map { id, key in
            jsonObject(
                key.jwkMembers.merging(["kid": id], uniquingKeysWith: { $1 }).mapValues { "\"\($0)\"" }.merging(
                    members, uniquingKeysWith: { $1 }))
        }
        return "{\"keys\":[" + keys.joined(separator: ",") + "]}"
    }

    package static let defaultKeySet = keySet([("one", .rsa), ("two", .p256), ("three", .p384), ("four", .p521)])
}
