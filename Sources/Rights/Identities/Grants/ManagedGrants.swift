/// Names the files of `conclave apply` that declare a grant to a role, user or group. It is stored in the holder's row
/// from feature level 10 on, and stays while the holder has a policy of that name, even an edited one.
struct ManagedGrantMark: Codable, Equatable, Sendable {
    let policyName: String
    let managedBy: [String]
}

/// Reads and changes single grants, and records which files manage them. Nothing here scans the account.
extension AccountIdentities {
    /// Returns the stored grant with the same issuer, grantee, right and pattern.
    package func grant(matching grant: AccessGrant) -> AccessGrant? { grants[GrantRecord(grant).sortKey]?.grant }

    package mutating func removeGrant(matching grant: AccessGrant) {
        if let record = grants[GrantRecord(grant).sortKey] { remove(record) }
    }

    /// Keeps the grant's ID, so its requests and approvals continue.
    package mutating func setManagedBy(_ files: [String], ofGrantMatching grant: AccessGrant) {
        guard var stored = self.grant(matching: grant) else { return }
        stored.managedBy = files.isEmpty ? nil : files
        put(GrantRecord(stored))
    }

    package func managedBy(ofPolicy name: String, on holder: PolicyHolder) -> [String] {
        (try? find(holder))?.managedGrants.first { $0.policyName == name }?.managedBy ?? []
    }

    package mutating func setManagedBy(_ files: [String], ofPolicy name: String, on holder: PolicyHolder)
        throws(IdentityFailure)
    {
        var record = try find(holder)
        record.managedGrants.removeAll { $0.policyName == name }
        if !files.isEmpty { record.managedGrants.append(ManagedGrantMark(policyName: name, managedBy: files)) }
        put(record)
    }

    func hasPolicy(named name: String, _ holder: any PolicyHolding) -> Bool {
        sources(of: holder).contains { $0.policyName == name }
    }

    func droppingUnusedMarks(of holder: any PolicyHolding) -> any PolicyHolding {
        var changed = holder
        changed.managedGrants.removeAll { !hasPolicy(named: $0.policyName, holder) }
        return changed
    }

    /// Returns the policies of the groups that a user is in; none for another holder.
    package func groupPolicyDocuments(of holder: PolicyHolder) -> [(source: PolicySource, document: String)] {
        let ids = ((try? find(holder)) as? UserRecord)?.groups ?? []
        return ids.compactMap { groups[id: $0] }.flatMap { documents(of: $0) }
    }

    /// Returns the holder's inline and attached policies.
    package func policyDocuments(of holder: PolicyHolder) throws(IdentityFailure) -> [(
        source: PolicySource, document: String
    )] {
        documents(of: try find(holder))
    }

    package func identity(of holder: PolicyHolder) throws(IdentityFailure) -> Identity {
        let record = try find(holder)
        return identity(record)
    }
}
