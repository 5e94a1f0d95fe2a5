/// Finds what a change by hand has taken from the grants of applied files, and what it has given again.
///
/// It compares what each grant gives before and after the change, so it does not matter which operation has made it.
package struct RevocationTracker {
    /// Returns the jobs that a role admits, and their pinned ID; nil unless it is exactly a repository's role.
    package typealias RepositoryReader =
        (_ roleName: String, _ trustPolicy: String) -> (jobs: GrantedAccess.Jobs, repositoryID: String?)?

    /// Keeps the revocations after an edit of one managed policy within the rows that a change may have.
    private static let holdersOfPolicyMax = 500

    private let old: AccountIdentities
    private let jobAudience: String
    private let filesMax: Int
    private let readRepository: RepositoryReader

    /// - Parameters:
    ///   - old: The account before the change.
    ///   - jobAudience: The audience of the tokens of CI jobs.
    ///   - filesMax: How many files a revocation may name.
    package init(
        since old: AccountIdentities, jobAudience: String, filesMax: Int, readRepository: @escaping RepositoryReader
    ) {
        self.old = old
        self.jobAudience = jobAudience
        self.filesMax = filesMax
        self.readRepository = readRepository
    }

    // MARK: What is taken

    /// Returns a revocation for each grant of a file that gives less than before, and for each deleted provider in use.
    package func losses(in new: AccountIdentities) -> [GrantRevocation] {
        var losses: [GrantRevocation] = []
        for key in new.dirtyKeys where key.kind == .grant {
            guard let before = old.grants[key.sortKey]?.grant, let files = before.managedBy else { continue }
            // A timed grant has no file.
            let after = (new.grants[key.sortKey]?.grant).flatMap { $0.managedBy == nil ? nil : GrantedAccess($0) }
            guard after?.includes(GrantedAccess(before)) != true else { continue }
            losses.append(GrantRevocation(of: before, managedBy: files))
        }
        for key in changedHolderKeys(in: new) {
            // A holder that is gone has been renamed, since IAM deletes none that has policies.
            guard let before = old.holder(at: key), let after = new.holder(at: key) else { continue }
            for mark in before.managedGrants {
                let given = access(ofPolicy: mark.policyName, on: before, in: old)
                let isRemoval = !new.hasPolicy(named: mark.policyName, after)
                guard isRemoval || given.map({ !gives($0, byPolicy: mark.policyName, on: after, in: new) }) == true
                else { continue }
                losses.append(GrantRevocation(of: mark, on: before, giving: given))
            }
        }
        for issuer in changedIssuers(in: new) where admitsJobs(of: issuer, in: old) && !admitsJobs(of: issuer, in: new)
        {
            let roles = Array(new.roles.all).filter { $0.trustPolicy.text.contains(":oidc-provider/\(issuer)") }
            guard !roles.isEmpty else { continue }
            let files = Array(Set(roles.flatMap(\.managedGrants).flatMap(\.managedBy)).sorted().prefix(filesMax))
            losses.append(GrantRevocation(ofProvider: issuer, managedBy: files))
        }
        return losses
    }

    /// Stores a loss, together with what earlier changes have taken from the same grant.
    package func record(_ loss: GrantRevocation, by caller: String, at now: Int64, in new: inout AccountIdentities) {
        var revocation = loss
        (revocation.revokedBy, revocation.revokedAt) = (caller, now)
        if let earlier = new.revocation(id: revocation.id) {
            let otherFiles = earlier.managedBy.filter { !revocation.managedBy.contains($0) }
            revocation.managedBy = (revocation.managedBy + otherFiles).prefix(filesMax).sorted()
            revocation.details?.revision += earlier.details?.revision ?? 0
            if var access = earlier.access {
                access.terms = access.terms.union(revocation.access?.terms ?? access.terms)
                revocation.details?.access = access
            }
        }
        new.put(revocation)
    }

    // MARK: What is given again

    /// Returns a grant that is given again, without a time limit, to the files of its revocation, so that a second
    /// revocation lasts too. The revocation ends unless the grant gives less than it did. Any such grant ends its
    /// grantee's offboarding.
    package func endRestoredRevocations(in new: inout AccountIdentities) {
        guard new.grantRevocations.count > 0 else { return }
        for key in new.dirtyKeys where key.kind == .grant {
            guard let grant = new.grants[key.sortKey]?.grant, grant.expiresAt == nil else { continue }
            if let offboarding = new.offboarding(of: grant.grantee) { new.remove(offboarding) }
            guard let revocation = new.revocation(of: grant) else { continue }
            if grant.managedBy == nil { new.setManagedBy(revocation.managedBy, ofGrantMatching: grant) }
            if revocation.access.map(GrantedAccess(grant).includes) ?? true { new.remove(revocation) }
        }
        for key in changedHolderKeys(in: new) {
            guard var record = new.holder(at: key) else { continue }
            for source in new.sources(of: record) {
                let name = source.policyName
                guard let revocation = source.holder.flatMap({ new.revocation(ofPolicy: name, on: $0) }),
                    let given = access(ofPolicy: name, on: record, in: new)
                else { continue }
                if !record.managedGrants.contains(where: { $0.policyName == name }) {
                    record.managedGrants.append(ManagedGrantMark(policyName: name, managedBy: revocation.managedBy))
                    new.put(record)
                }
                if revocation.access.map(given.includes) ?? true { new.remove(revocation) }
            }
        }
        for issuer in changedIssuers(in: new) where admitsJobs(of: issuer, in: new) {
            if let revocation = new.revocation(ofProvider: issuer) { new.remove(revocation) }
        }
    }

    // MARK: Roles, users and groups

    /// The holders whose rows have changed, and those whose grant is a managed policy that has.
    private func changedHolderKeys(in new: AccountIdentities) -> Set<RowKey> {
        var keys = new.dirtyKeys.filter { new.holder(at: $0) != nil }
        for key in new.dirtyKeys where key.kind == .policy {
            guard let policy = old.policies[key.sortKey], policy.name.hasPrefix("conclave-") else { continue }
            let holders = new.holders.filter { $0.attachedPolicies.contains(policy.id) && !$0.managedGrants.isEmpty }
            keys.formUnion(holders.prefix(Self.holdersOfPolicyMax).map { RowKey($0) })
        }
        return keys
    }

    /// Returns nil if the policy is missing or has been edited.
    private func access(ofPolicy name: String, on holder: any PolicyHolding, in identities: AccountIdentities)
        -> GrantedAccess?
    {
        let documents = identities.documents(of: holder).filter { $0.source.policyName == name }
        guard let grant = documents.compactMap({ identities.parseGrant(name, $0.document) }).first,
            grant.policyName == name, documents.allSatisfy({ grant.matches(document: $0.document) })
        else { return nil }
        var access = GrantedAccess(right: grant.access, pattern: grant.pattern.text)
        if let role = holder as? RoleRecord, let repository = readRepository(role.name, role.trustPolicy.text) {
            (access.jobs, access.terms.repositoryID) = repository
        }
        return access
    }

    private func gives(
        _ wanted: GrantedAccess, byPolicy name: String, on holder: any PolicyHolding, in identities: AccountIdentities
    ) -> Bool {
        access(ofPolicy: name, on: holder, in: identities)?.includes(wanted) == true
    }

    // MARK: Providers

    private func changedIssuers(in new: AccountIdentities) -> [String] {
        new.dirtyKeys.filter { $0.kind == .openIDProvider }.compactMap {
            (old.openIDProviders[$0.sortKey] ?? new.openIDProviders[$0.sortKey])?.url
        }
    }

    private func admitsJobs(of issuer: String, in identities: AccountIdentities) -> Bool {
        identities.openIDProviders[id: issuer]?.clientIDs.contains(jobAudience) == true
    }
}

extension AccountIdentities {
    fileprivate func holder(at key: RowKey) -> (any PolicyHolding)? {
        switch key.kind {
        case .user: users[key.sortKey]
        case .group: groups[key.sortKey]
        case .role: roles[key.sortKey]
        default: nil
        }
    }
}
