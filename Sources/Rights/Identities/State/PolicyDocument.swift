internal import Policies
internal import Synchronization

/// A policy's text, byte for byte as it was submitted, and its parsed form.
///
/// The text is parsed on first use, and copies of a record share the result.
final class PolicyDocument: Codable, Equatable, Sendable {
    let text: String
    private let compiled = Mutex<Policy?>(nil)
    /// Caches the ``SecretGrant/effectiveDocument``, if this document is a grant.
    let effectiveGrant = Mutex<PolicyDocument?>(nil)

    /// - Parameter text: A document that ``Policies/Policy`` has already validated.
    init(_ text: String) { self.text = text }

    init(from decoder: any Decoder) throws { text = try decoder.singleValueContainer().decode(String.self) }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }

    static func == (left: PolicyDocument, right: PolicyDocument) -> Bool {
        left.text.utf8.elementsEqual(right.text.utf8)
    }

    /// Returns the parsed policy. The cache ignores the arguments: a document belongs to one record, so they never
    /// vary.
    ///
    /// - Throws: If the document cannot be parsed, which only corruption can cause.
    func policy(for use: PolicyUse, arn: String? = nil) throws(PolicyError) -> Policy {
        if let policy = compiled.withLock({ $0 }) { return policy }
        let policy = try Policy(stored: text, for: use, arn: arn)
        compiled.withLock { $0 = policy }
        return policy
    }
}
