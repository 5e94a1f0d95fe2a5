package import AWSClient
package import HTTPClient
package import JSON
internal import SecretReader

/// The KMS key and the resource policy of a secret in AWS or in another cluster. Neither can be copied, since keys and
/// principals belong to their cluster.
package struct SourceProtections {
    package enum Policy: Equatable {
        case absent
        case allowsOnly
        case denies
        case unreadable(reason: String)

        /// Calls GetResourcePolicy.
        package init(of secret: String, using client: APIClient) async throws(ClientFailure) {
            let answer = try await client.call("GetResourcePolicy") { $0.member("SecretId", secret) }
            guard answer.status == 200, let json = answer.json else {
                self = .unreadable(reason: "GetResourcePolicy: \(answer.code ?? answer.refusal)")
                return
            }
            self = json["ResourcePolicy"]?.text.map(Self.init(document:)) ?? .absent
        }

        /// A document that cannot be parsed may deny anything.
        init(document: String) {
            let bytes = Array(document.utf8)
            guard let json = try? JSONReader.read(bytes.span.bytes), let statement = json["Statement"] else {
                self = .denies
                return
            }
            let statements = if case .array(let all) = statement { all } else { [statement] }
            self = statements.allSatisfy { $0["Effect"]?.text == "Allow" } ? .allowsOnly : .denies
        }
    }

    private let key: String?
    private let policy: Policy

    package init(keyID: String?, policy: Policy) {
        key = Self.ownKey(keyID)
        self.policy = policy
    }

    /// Names what a value loses when it is written to the target. An existing target's own key replaces the source's,
    /// and so does a Deny in its own policy. Allows matter only to a new secret, whose readers would be locked out.
    ///
    /// - Parameters:
    ///   - target: The target's description; nil if it does not exist.
    ///   - targetPolicy: Called only if the answer matters.
    package func lost(in target: JSONValue?, targetPolicy: () async throws -> Policy) async rethrows -> [String] {
        var lost = Self.ownKey(target?["KmsKeyId"]?.text) == nil ? key.map { [Self.phrase(forKey: $0)] } ?? [] : []
        switch policy {
        case .absent: break
        case .allowsOnly: if target == nil { lost.append("its resource policy (no Deny)") }
        case .denies:
            if target != nil, try await targetPolicy() == .denies { break }
            lost.append("its resource policy (with a Deny)")
        case .unreadable(let reason): lost.append("its resource policy, if it has one (\(reason))")
        }
        return lost
    }

    /// - Parameter lost: The result of ``lost(in:targetPolicy:)``.
    package static func refusal(losing lost: [String]) -> String {
        "would lose \(lost.joined(separator: " and ")); protect the target first, or add --drop-protection"
    }

    /// Returns nil for a service's default key, which protects nothing that the target's default key does not.
    static func ownKey(_ id: String?) -> String? { id.flatMap { $0.isEmpty || $0.contains("alias/aws/") ? nil : $0 } }

    static func phrase(forKey key: String) -> String { "its KMS key \(key)" }
}
