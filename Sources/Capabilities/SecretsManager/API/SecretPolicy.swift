internal import API
internal import Identities
internal import Policies
internal import Secrets
internal import State

/// A secret's resource policy that has passed validation. For AWS's rules, see behaviour 3.16 in docs/develop/spec.
struct SecretPolicy: Sendable {
    let parsed: Policy
    /// The text to store, with users and roles replaced by their unique IDs. A grant thus ends when its principal is
    /// deleted, and does not pass to a later principal of the same name.
    let storedText: String
}

extension Call {
    /// Parses a policy document that the caller wants to attach to a secret.
    ///
    /// - Throws: If the document is not a valid policy, or names an account, user or role that is not in this cluster.
    func parse(policy document: String) throws(APIError) -> Reply<SecretPolicy> {
        let parsed: Policy
        do throws(PolicyError) { parsed = try Policy(document, for: .resource) } catch { throw APIError(error) }
        return try upToDateIdentities().map { identities throws(APIError) in
            let storedText = try PolicyText.replacingPrincipals(in: document) { name throws(APIError) in
                try identities.id(ofPrincipal: name)
            }
            return SecretPolicy(parsed: parsed, storedText: storedText)
        }
    }

    /// Returns a call whose write is applied only while the secret's policy has the expected ``PolicyHash``, if any.
    func expectingPolicy(_ hash: String?, of secret: SecretTarget) throws(APIError) -> Reply<Call> {
        guard let hash else { return .now(self) }
        return try pinningPolicy(of: secret).flatMap { call, storedText throws(APIError) in
            try displayText(policy: storedText).map { text throws(APIError) in
                try PolicyHash.require(hash, matches: text)
                return call
            }
        }
    }

    /// Returns a stored document as its author wrote it, byte for byte, except that users and roles appear under their
    /// current ARNs. A deleted principal appears as its unique ID.
    func displayText(policy storedText: String?) throws(APIError) -> Reply<String?> {
        guard let storedText else { return .now(nil) }
        return try upToDateIdentities().map { identities throws(APIError) in
            try PolicyText.replacingPrincipals(in: storedText) { name throws(APIError) in
                try identities.arn(ofPrincipal: name)
            }
        }
    }
}
