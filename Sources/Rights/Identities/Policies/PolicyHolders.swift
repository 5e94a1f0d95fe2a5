internal import Policies

/// A user, group or role that can have policies, identified by name.
package enum PolicyHolder: Sendable {
    case user(String)
    case group(String)
    case role(String)

    /// - Parameter kind: `user`, `group` or `role`.
    package init?(kind: String, name: String) {
        switch kind {
        case UserRecord.kindName: self = .user(name)
        case GroupRecord.kindName: self = .group(name)
        case RoleRecord.kindName: self = .role(name)
        default: return nil
        }
    }

    package var kindName: String {
        switch self {
        case .user: UserRecord.kindName
        case .group: GroupRecord.kindName
        case .role: RoleRecord.kindName
        }
    }

    package var name: String {
        switch self {
        case .user(let name), .group(let name), .role(let name): name
        }
    }
}

extension AccountIdentities {
    func find(_ holder: PolicyHolder) throws(IdentityFailure) -> any PolicyHolding {
        switch holder {
        case .user(let name): try find(UserRecord.self, name)
        case .group(let name): try find(GroupRecord.self, name)
        case .role(let name): try find(RoleRecord.self, name)
        }
    }

    /// Checks that a record that is being deleted has no policies. Attached policies are reported before inline ones.
    func requireNoPolicies(_ record: some PolicyHolding) throws(IdentityFailure) {
        guard record.attachedPolicies.isEmpty else { throw .deletionBlocked("detach all policies") }
        guard record.inlinePolicies.isEmpty else { throw .deletionBlocked("delete policies") }
    }
}

extension PolicyDocument {
    /// Validates an identity policy, whether inline or managed.
    ///
    /// - Throws: MalformedPolicyDocument with AWS's message.
    convenience init(identityPolicy text: String) throws(IdentityFailure) {
        do throws(PolicyError) { _ = try Policy(text, for: .identity) } catch { throw IdentityFailure(error) }
        self.init(text)
    }

    /// The document's size for quotas, which excludes whitespace.
    var characterCount: Int { PolicyText.quotaCharacterCount(of: text) }
}

extension Sequence<PolicyDocument> {
    /// Whether the documents together fit into one record.
    var fitsInRecord: Bool { reduce(0) { $0 + $1.text.utf8.count } <= Quota.documentBytesMax }
}

extension IdentityFailure {
    init(_ error: PolicyError) { self.init(.malformedPolicyDocument, error.message) }
}
