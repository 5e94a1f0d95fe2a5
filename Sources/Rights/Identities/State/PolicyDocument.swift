internal import Policies
internal import Synchronization

/// The text of a policy, byte for byte as it was given, and what it means.
///
/// Copies share the meaning, which is found out when somebody asks for it first.
final class PolicyDocument: Codable, Equatable, Sendable {
    let text: String
    private let compiled = Mutex<Policy?>(nil)

    /// - Parameter text: One that ``Policies/Policy`` has accepted.
    init(_ text: String) { self.text = text }

    init(from decoder: any Decoder) throws { text = try decoder.singleValueContainer().decode(String.self) }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }

    static func == (left: PolicyDocument, right: PolicyDocument) -> Bool { left.text.utf8.elementsEqual(right.text.utf8) }

    /// What the document means; always asked with the same words, for it hangs in one place.
    ///
    /// - Throws: For a document without a meaning, which only damage can bring.
    func policy(for use: PolicyUse, arn: String? = nil) throws(PolicyError) -> Policy {
        if let policy = compiled.withLock({ $0 }) { return policy }
        let policy = try Policy(stored: text, for: use, arn: arn)
        compiled.withLock { $0 = policy }
        return policy
    }
}
