package import AWSClient
internal import Encodings
package import HTTPClient
package import JSON
internal import SecretReader

/// The KMS key and the resource policy of a secret in AWS or in another cluster. Neither can be copied, since keys and
/// principals belong to their cluster.
package struct SourceProtections {
    package enum Policy {
        case absent
        case allowsOnly
        /// The statements are nil if they are unknown.
        case denies([Deny]?)
        case unreadable(reason: String)

        /// Calls GetResourcePolicy.
        package init(of secret: String, using client: APIClient) async throws(ClientFailure) {
            let answer = try await client.call("GetResourcePolicy") { $0.member("SecretId", secret) }
            guard answer.status == 200, let json = answer.json else {
                self = .unreadable(reason: "GetResourcePolicy: \(answer.code ?? answer.refusal)")
                return
            }
            self = json["ResourcePolicy"]?.text.map { Self(document: $0, of: json["ARN"]?.text ?? secret) } ?? .absent
        }

        /// A document that cannot be parsed may deny anything.
        private init(document: String, of arn: String) {
            let bytes = Array(document.utf8)
            guard let json = try? JSONReader.read(bytes.span.bytes), let statement = json["Statement"] else {
                self = .denies(nil)
                return
            }
            let denies = statement.elements.filter { $0["Effect"]?.text != "Allow" }.map { Deny($0, of: arn) }
            self = denies.isEmpty ? .allowsOnly : .denies(denies)
        }
    }

    /// A Deny statement of a secret's policy, in a form that is the same in every account.
    package struct Deny {
        /// Its principals, actions and conditions, without the number of the secret's account.
        fileprivate let terms: String
        /// Whether it surely applies to its own secret.
        fileprivate let coversSecret: Bool

        fileprivate init(_ statement: JSONValue, of arn: String) {
            let account = ARN(arn)?.account
            func canonical(_ value: JSONValue) -> String {
                let forms = value.elements.map { element -> String in
                    guard case .object(let members) = element else {
                        let text = element.text ?? JSONWriter.text { $0.member("", value: element) }
                        let fields = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
                        return "\(fields.map { $0 == account ? "ACCOUNT" : $0 })"
                    }
                    return "{" + members.map { "\([$0.name]):" + canonical($0.value) }.sorted().joined() + "}"
                }
                return "(" + forms.sorted().joined() + ")"
            }
            terms = ["Principal", "NotPrincipal", "Action", "NotAction", "Condition"]
                .map { canonical(statement[$0] ?? .array([])) }.joined()
            coversSecret = statement["Resource"]?.elements.contains { ["*", arn].contains($0.text) } == true
        }
    }

    private let key: String?
    private let policy: Policy

    package init(keyID: String?, policy: Policy) {
        key = Self.ownKey(keyID)
        self.policy = policy
    }

    /// Names what a value may lose only with consent when it is written to the target. An existing target's own key
    /// replaces the source's. Allows matter only to a new secret, whose readers would be locked out.
    ///
    /// - Parameters:
    ///   - target: The target's description; nil if it does not exist.
    ///   - targetPolicy: Called only if the answer matters.
    package func lost(in target: JSONValue?, targetPolicy: () async throws -> Policy) async rethrows -> [String] {
        var lost = Self.ownKey(target?["KmsKeyId"]?.text) == nil ? keyPhrases : []
        switch policy {
        case .absent: break
        case .allowsOnly: if target == nil { lost.append("its resource policy (no Deny)") }
        case .denies(let denies):
            guard target != nil else { lost.append("its resource policy (with a Deny)"); break }
            guard let denies else { lost.append("its resource policy (with a Deny that you may not read)"); break }
            switch try await targetPolicy() {
            case .denies(let own?)
            where Set(denies.map(\.terms)).isSubset(of: own.filter(\.coversSecret).map(\.terms)): break
            case .unreadable(let reason):
                lost.append("its resource policy (with a Deny), unless the target has the same (\(reason))")
            default: lost.append("its resource policy (with a Deny that the target lacks)")
            }
        case .unreadable(let reason): lost.append("its resource policy, if it has one (\(reason))")
        }
        return lost
    }

    /// Names what a written value lacks. That includes a key which the target's own has replaced.
    package func notCopied(losing lost: [String]) -> [String] { keyPhrases.filter { !lost.contains($0) } + lost }

    private var keyPhrases: [String] { key.map { [Self.phrase(forKey: $0)] } ?? [] }

    /// - Parameter lost: The result of ``lost(in:targetPolicy:)``.
    package static func refusal(losing lost: [String]) -> String {
        "would lose \(lost.joined(separator: " and ")); protect the target first, or add --drop-protection"
    }

    /// Returns nil for a service's default key, which protects nothing that the target's default key does not.
    static func ownKey(_ id: String?) -> String? { id.flatMap { $0.isEmpty || $0.contains("alias/aws/") ? nil : $0 } }

    static func phrase(forKey key: String) -> String { "its KMS key \(key)" }
}

extension JSONValue {
    /// A policy may give a single value in place of a list.
    fileprivate var elements: [JSONValue] { if case .array(let all) = self { all } else { [self] } }
}
