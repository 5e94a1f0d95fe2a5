internal import Crypto

/// The precondition of an edit. A call that replaces a policy may give the hash of the text that its caller has read,
/// and is refused with ``IdentityFailure/policyChanged`` if the policy has another text by then.
package enum PolicyHash {
    /// The request member. AWS's clients never send it.
    package static let memberName = "ExpectedPolicyHash"

    /// Returns the SHA-256 hash in hexadecimal.
    ///
    /// - Parameter document: The text as the API returns it, without percent-encoding. A missing policy counts as empty.
    package static func of(_ document: String?) -> String { SHA256.hash(Array((document ?? "").utf8).span.bytes).hex }

    /// Does nothing without an `expected` hash.
    package static func require(_ expected: String?, of document: () throws(IdentityFailure) -> String?)
        throws(IdentityFailure)
    {
        if let expected, try of(document()) != expected.lowercased() { throw .policyChanged }
    }
}
