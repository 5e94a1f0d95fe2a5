package import API
internal import Access
package import Identities
internal import Policies

/// A permission that a change of grants needs.
package struct GrantPermission: Hashable {
    let action: String
    let arn: String
    /// The value of `iam:PolicyARN`.
    let policyARN: String?

    package init(action: String, arn: String, policyARN: String? = nil) {
        self.action = action
        self.arn = arn
        self.policyARN = policyARN
    }

    /// Returns an action such as `iam:PutRolePolicy`.
    static func action(_ verb: String, on holder: PolicyHolder) -> String {
        switch holder {
        case .role: "iam:\(verb)RolePolicy"
        case .user: "iam:\(verb)UserPolicy"
        case .group: "iam:\(verb)GroupPolicy"
        }
    }
}

/// Keeps a caller of the API from taking away their own right to apply.
///
/// Grants to read and write include no right in IAM, and a file touches no other policy. So only three things matter: a
/// person's grants of `admin`, their admission to the shared role, and the trust policy of a repository's role.
struct LockoutGuard {
    /// Set for a sign-in, and for the sessions derived from it.
    let person: PersonIdentity?
    let hasSecondFactor: Bool
    /// The unique ID of the caller's user or role.
    let ownerID: String

    func isLockedOut(from old: AccountIdentities, to new: AccountIdentities, at now: Int64) -> Bool {
        if let name = old.principalARN(ownerID)?.split(separator: "/").last.map(String.init),
            let role = old.roleAndTrustPolicy(ofRole: name)?.role, role.identity.id == ownerID,
            new.roleAndTrustPolicy(ofRole: name)?.role.trustPolicy != role.trustPolicy
        {
            return true
        }
        guard let person else { return false }
        let remaining = adminGrants(of: person, in: new)
        if remaining.contains(where: { $0.approval == nil }) { return false }
        return adminGrants(of: person, in: old).contains { new.grant(id: $0.id) == nil }
            || old.grantRole?.id == ownerID && !new.hasGrant(for: person, at: now)
    }

    /// Omits timed grants, and those that do not count in this session.
    private func adminGrants(of person: PersonIdentity, in identities: AccountIdentities) -> [AccessGrant] {
        guard let everything = try? SecretPattern("*") else { return [] }
        return person.grantees.compactMap {
            identities.grant(
                matching: AccessGrant(id: "", issuer: person.issuer, grantee: $0, right: .admin, pattern: everything))
        }.filter { $0.expiresAt == nil && (hasSecondFactor || !$0.requiresSecondFactor) }
    }
}

extension Call {
    /// - Parameter previewDeadline: When to skip the remaining permissions. Only for a plan, which may need thousands
    ///   of costly decisions, and whose writes are each authorized in full.
    func require(_ permissions: Set<GrantPermission>, previewDeadline: ContinuousClock.Instant? = nil) throws(APIError)
    {
        let policyARNKey = ConditionKey("iam:PolicyARN")
        for permission in permissions.sorted(by: { ($0.action, $0.arn) < ($1.action, $1.arn) }) {
            if let previewDeadline, ContinuousClock.now > previewDeadline { break }
            try services.authorizer.check(.identity(arn: permission.arn, displayName: permission.arn), self) { key in
                key == policyARNKey ? permission.policyARN.map { .text($0) } : nil
            }.require(Action(permission.action))
        }
    }

    /// Throws unless the caller may make the editor's changes to `old`, and can still apply a file afterwards.
    package func authorize(
        _ editor: GrantEditor, since old: AccountIdentities, previewDeadline: ContinuousClock.Instant? = nil
    )
        throws(APIError)
    {
        guard !editor.permissions.isEmpty else { return }
        try require(editor.permissions, previewDeadline: previewDeadline)
        let lockout = LockoutGuard(
            person: try services.authorizer.permissions(of: self).person?.identity,
            hasSecondFactor: principal.session?.signIn?.hasSecondFactor == true, ownerID: principal.ownerID)
        guard !lockout.isLockedOut(from: old, to: editor.identities, at: editor.now) else {
            throw APIError(
                .invalidRequest,
                "The file removes or changes your own right to apply. Have another administrator apply it, or apply "
                    + "it on a node.")
        }
    }
}
