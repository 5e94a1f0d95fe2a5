internal import Encodings
package import Policies

/// Trust policies define who may assume a role. Users and roles, including those of other accounts, are stored by
/// unique ID and displayed by ARN, so that a new principal with an old name is not trusted (iam-api.md 7.1). Policies
/// written by release 0.4.0 store other accounts' principals by ARN until they are rewritten.
extension AccountIdentities {
    func validatedTrustPolicy(_ text: String) throws(IdentityFailure) -> PolicyDocument {
        let quota: Quota
        do throws(PolicyError) {
            quota = try Policy(text, for: .trust).signInPolicy == nil ? .trustPolicySize : .signInTrustPolicySize
        } catch {
            throw IdentityFailure(error)
        }
        let document = PolicyDocument(
            try PolicyText.replacingPrincipals(in: text) { name throws(IdentityFailure) in
                try trustedPrincipalID(forARN: name)
            })
        guard PolicyText.quotaCharacterCount(of: text) <= quota.max, [document].fitsInRecord else {
            throw quota.exceededError
        }
        return document
    }

    private func trustedPrincipalID(forARN arn: String) throws(IdentityFailure) -> String? {
        var ownerAccount = self
        if let otherAccounts, let owner = ARN(arn)?.account, owner != account {
            // Treat a missing account as one without principals.
            ownerAccount =
                try otherAccounts.identities(of: owner) ?? AccountIdentities(account: owner, partition: partition)
        }
        do throws(PolicyError) { return try ownerAccount.principalID(arn) } catch { throw IdentityFailure(error) }
    }

    func trustPolicyForDisplay(_ record: RoleRecord) -> String {
        PolicyText.replacingPrincipals(in: record.trustPolicy.text) { id in
            // Avoid scanning other accounts where possible: most principals are ARNs or account IDs, and most unique
            // IDs are local.
            // Every unique ID starts with "A".
            guard id.hasPrefix("A") else { return nil }
            return principalARN(id) ?? (try? otherAccounts?.all())?.lazy.compactMap { $0.principalARN(id) }.first
        }
    }

    /// Whether the role's trust policy has a ``Policies/Policy/suspension``.
    package func isSuspended(roleID: String) -> Bool {
        (try? roles[id: roleID]?.trustPolicy.policy(for: .trust))?.suspension != nil
    }

    /// Returns the ARN of the account's user or role with this unique ID, if any.
    package func principalARN(_ id: String) -> String? {
        users[id: id].map { arn(of: $0) } ?? roles[id: id].map { arn(of: $0) }
    }

    /// Resolves the ARN of one of the account's users or roles to its unique ID.
    ///
    /// - Returns: Nil for other principals.
    /// - Throws: If the user or role does not exist.
    package func principalID(_ arn: String) throws(PolicyError) -> String? {
        guard let parsed = ARN(arn), parsed.account == account else { return nil }
        let parts = parsed.resource.split(separator: "/")
        guard let kind = parts.first, let name = parts.last, parts.count > 1 else { return nil }
        let notFoundError = PolicyError(.unsupportedPrincipal(arn), in: .trust)
        let sortKey = SortKey(ignoringCase: String(name))
        switch (parsed.service, kind) {
        case ("iam", "user"):
            guard let user = users[sortKey], self.arn(of: user) == arn else { throw notFoundError }
            return user.id
        case ("iam", "role"):
            guard let role = roles[sortKey], self.arn(of: role) == arn else { throw notFoundError }
            return role.id
        case ("sts", "assumed-role"):
            // A session has no unique ID to store, but its role must exist.
            guard roles[SortKey(ignoringCase: String(parts[1]))] != nil else { throw notFoundError }
            return nil
        default: return nil
        }
    }
}

/// A role whose trust policy allows callers that it does not name.
package struct ExposedRole: Sendable {
    package let name: String
    package let path: String
    package let exposure: TrustExposure

    /// Whether the row with this key, within its account, holds a role.
    package static func isRoleRow(_ key: [UInt8]) -> Bool { key.first == RowKind.role.rawValue }

    /// - Returns: Nil if the role is not exposed. A corrupt row or policy allows nobody, so it also gives nil.
    package init?(row content: [UInt8]) {
        guard let record = RowCoding.decode(RoleRecord.self, content),
            let exposure = try? record.trustPolicy.policy(for: .trust).trustExposure
        else { return nil }
        name = record.name
        path = record.path
        self.exposure = exposure
    }
}
