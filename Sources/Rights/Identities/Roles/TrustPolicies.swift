package import Policies

/// Who may take a role. Users and roles, also those of other accounts, are stored by unique id, so that a new one of an old name is not let in, and
/// shown by ARN (iam-api.md 7.1). Release 0.4.0 stored those of other accounts by ARN, and so they stay until the policy is written again.
extension AccountIdentities {
    func checkedTrust(_ text: String) throws(IdentityFailure) -> PolicyDocument {
        let quota: Quota
        do throws(PolicyError) { quota = try Policy(text, for: .trust).forSignIn == nil ? .trustPolicySize : .signInTrustPolicySize } catch {
            throw IdentityFailure(error)
        }
        let document = PolicyDocument(try PolicyText.replacingPrincipals(in: text) { name throws(IdentityFailure) in try id(ofTrusted: name) })
        guard PolicyText.countedCharacters(of: text) <= quota.max, [document].fitRecord else { throw quota.exceeded }
        return document
    }

    private func id(ofTrusted arn: String) throws(IdentityFailure) -> String? {
        let fields = arn.split(separator: ":", omittingEmptySubsequences: false)
        var owner = self
        if let others, fields.count > 4, fields[4] != account {
            // An account that is not there has nobody.
            owner = try others.identities(of: String(fields[4])) ?? AccountIdentities(account: String(fields[4]), partition: partition)
        }
        do throws(PolicyError) { return try owner.principalID(arn) } catch { throw IdentityFailure(error) }
    }

    func shownTrust(_ record: RoleRecord) -> String {
        PolicyText.replacingPrincipals(in: record.trustPolicy.text) { id in
            // Most names are ARNs or accounts, and most ids are the account's own.
            guard id.hasPrefix("A") else { return nil }
            return principalARN(id) ?? (try? others?.all())?.lazy.compactMap { $0.principalARN(id) }.first
        }
    }

    /// The ARN of a user or role, by its unique id; nil if the account has none of that id.
    package func principalARN(_ id: String) -> String? { users[id: id].map { arn(of: $0) } ?? roles[id: id].map { arn(of: $0) } }

    /// The unique id of a user or role of the account.
    ///
    /// - Returns: Nil for other principals.
    /// - Throws: For one that does not exist.
    package func principalID(_ arn: String) throws(PolicyError) -> String? {
        let fields = arn.split(separator: ":", omittingEmptySubsequences: false)
        guard fields.count == 6, fields[4] == account else { return nil }
        let parts = fields[5].split(separator: "/")
        guard let kind = parts.first, let name = parts.last, parts.count > 1 else { return nil }
        let missing = PolicyError(.unsupportedPrincipal(arn), in: .trust)
        let place = Place(ignoringCase: String(name))
        switch (fields[2], kind) {
        case ("iam", "user"):
            guard let user = users[place], self.arn(of: user) == arn else { throw missing }
            return user.id
        case ("iam", "role"):
            guard let role = roles[place], self.arn(of: role) == arn else { throw missing }
            return role.id
        case ("sts", "assumed-role"):
            // A session has no id of its own to store. Its role must be there.
            guard roles[Place(ignoringCase: String(parts[1]))] != nil else { throw missing }
            return nil
        default: return nil
        }
    }
}

/// A role whose trust policy lets in callers that it does not name.
package struct ExposedRole: Sendable {
    package let name: String
    package let path: String
    package let exposure: TrustExposure

    /// Whether an account's row of that key holds a role.
    package static func isRole(_ key: [UInt8]) -> Bool { key.first == RowKind.role.rawValue }

    /// - Returns: Nil for any other role. A damaged row or policy lets nobody in.
    package init?(row content: [UInt8]) {
        guard let record = RowCoding.decode(RoleRecord.self, content), let exposure = try? record.trustPolicy.policy(for: .trust).trustExposure
        else { return nil }
        (name, path, self.exposure) = (record.name, record.path, exposure)
    }
}
