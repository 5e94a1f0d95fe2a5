/// What a document is used for, which determines the required and allowed elements (iam.md section 1).
package enum PolicyUse: Sendable {
    /// Attached to a user, group or role. Permissions boundaries also use this form.
    case identity
    /// Passed to AssumeRole or GetFederationToken.
    case session
    /// Attached to a secret or another resource that has its own policy.
    case resource
    /// Attached to a KMS key. The account's identity policies apply only if the key policy delegates to them.
    case key
    /// Attached to a role, to define who may assume it. As with a key policy, the account's identity policies apply
    /// only if it delegates to them.
    case trust

    var hasPrincipals: Bool {
        switch self {
        case .identity, .session: false
        case .resource, .key, .trust: true
        }
    }

    /// Whether the account's policies apply only if the resource's policy delegates the decision to the account (iam.md
    /// section 4, step 4).
    var requiresDelegation: Bool { self == .key || self == .trust }

    /// Whether the missing fields of a short ARN count as `*` (iam.md section 2.3).
    func padsWithWildcards(shortARN text: String) -> Bool {
        switch self {
        case .identity, .session: true
        case .resource, .key, .trust: text.contains("*")
        }
    }
}
