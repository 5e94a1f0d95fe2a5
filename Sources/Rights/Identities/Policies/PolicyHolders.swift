internal import Policies

/// What policies can hang on, by its name.
package enum PolicyHolder: Sendable {
    case user(String)
    case group(String)
    case role(String)
}

extension AccountIdentities {
    func find(_ holder: PolicyHolder) throws(IdentityFailure) -> any PolicyHolding {
        switch holder {
        case .user(let name): try find(UserRecord.self, name)
        case .group(let name): try find(GroupRecord.self, name)
        case .role(let name): try find(RoleRecord.self, name)
        }
    }

    /// For those that are to be deleted: managed policies are named first.
    func requireNoPolicies(_ record: some PolicyHolding) throws(IdentityFailure) {
        guard record.attachedPolicies.isEmpty else { throw .mustFirst("detach all policies") }
        guard record.inlinePolicies.isEmpty else { throw .mustFirst("delete policies") }
    }
}

extension PolicyDocument {
    /// A document of a user, group or role, or of a managed policy.
    ///
    /// - Throws: MalformedPolicyDocument with AWS's sentence.
    convenience init(identityPolicy text: String) throws(IdentityFailure) {
        do throws(PolicyError) { _ = try Policy(text, for: .identity) } catch { throw IdentityFailure(error) }
        self.init(text)
    }

    /// White space does not count.
    var characterCount: Int { PolicyText.countedCharacters(of: text) }
}

extension Sequence<PolicyDocument> {
    /// Whether a record can hold them all.
    var fitRecord: Bool { reduce(0) { $0 + $1.text.utf8.count } <= Quota.documentBytesMax }
}

extension IdentityFailure {
    init(_ error: PolicyError) { self.init(.malformedPolicyDocument, error.message) }
}
