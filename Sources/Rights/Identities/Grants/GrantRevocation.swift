/// Records that somebody has removed a grant which a file of `conclave apply` declares, so that no file gives it again.
///
/// It has a row of its own, written from feature level 11 on, since a repository's role goes with its last grant. It
/// ends when the grant is given by hand, or when no file declares the grant any more.
package struct GrantRevocation: IdentityRecord {
    static let kind = RowKind.grantRevocation
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.grantRevocations }

    /// A digest of the grantee, the right and the pattern. It omits the file's name and sign-in's issuer, so that a
    /// change of either does not bring the grant back.
    package let id: String
    /// `team`, `person`, `role`, `user` or `group`.
    package let granteeKind: String
    package let granteeName: String
    /// Describes the grant.
    package let label: String
    /// The ARN of the caller, or `an operator`.
    package let revokedBy: String
    /// In seconds since 1970.
    package let revokedAt: Int64
    /// The names of the files that declared the grant when they were last applied. Never empty.
    package fileprivate(set) var managedBy: [String]

    var sortKey: SortKey { SortKey(id) }
    var lookupIDs: [String] { [] }

    /// What to tell whoever revokes a grant that this file declares.
    package static func warning(aboutFile name: String) -> String {
        "the file '\(name)' still declares this access; remove it there, or applying the file fails. "
            + "During an upgrade from 0.11.0, 'conclave apply' restores it instead."
    }

    fileprivate static func id(of grant: AccessGrant) -> String {
        digest([grant.grantee.kind.rawValue, grant.grantee.name, grant.right.rawValue, grant.pattern])
    }

    fileprivate static func id(ofPolicy policyName: String, kind: String, holderName: String) -> String {
        digest([kind, holderName.asciiLowercased, policyName])
    }
}

extension AccountIdentities {
    package var allRevocations: [GrantRevocation] { Array(grantRevocations.all) }

    package func revocation(id: String) -> GrantRevocation? { grantRevocations[SortKey(id)] }

    package func revocation(of grant: AccessGrant) -> GrantRevocation? { revocation(id: GrantRevocation.id(of: grant)) }

    package func revocation(ofPolicy policyName: String, on holder: PolicyHolder) -> GrantRevocation? {
        revocation(id: GrantRevocation.id(ofPolicy: policyName, kind: holder.kindName, holderName: holder.name))
    }

    /// Stores the revocation for these files. Without files, it ends.
    package mutating func setManagedBy(_ files: [String], of revocation: GrantRevocation) {
        var changed = revocation
        changed.managedBy = files
        if files.isEmpty { remove(revocation) } else { put(changed) }
    }

    /// Returns a revocation for each grant of a file that has been removed since `old`, or replaced by a timed one.
    package func newRevocations(since old: AccountIdentities, by caller: String, at now: Int64) -> [GrantRevocation] {
        var revocations: [GrantRevocation] = []
        for key in dirtyKeys {
            if key.kind == .grant, let grant = old.grants[key.sortKey]?.grant, let files = grant.managedBy,
                grants[key.sortKey]?.grant.managedBy == nil
            {
                revocations.append(
                    GrantRevocation(
                        id: GrantRevocation.id(of: grant), granteeKind: grant.grantee.kind.rawValue,
                        granteeName: grant.grantee.name, label: grant.label, revokedBy: caller, revokedAt: now,
                        managedBy: files))
            }
            // A holder that is gone has been renamed, since IAM deletes none that has policies.
            guard let before = old.holder(at: key), let after = holder(at: key) else { continue }
            let kind = type(of: before).kindName
            for mark in before.managedGrants where !hasPolicy(named: mark.policyName, after) {
                revocations.append(
                    GrantRevocation(
                        id: GrantRevocation.id(ofPolicy: mark.policyName, kind: kind, holderName: before.name),
                        granteeKind: kind, granteeName: before.name,
                        label: "the policy \(mark.policyName) of the \(kind) \(before.name)", revokedBy: caller,
                        revokedAt: now, managedBy: mark.managedBy))
            }
        }
        return revocations
    }

    /// Ends the revocations of the grants that the pending changes give again, without a time limit. Their files manage
    /// those grants as before, so that a second revocation lasts too.
    package mutating func liftRevocationsOfRestoredGrants() {
        guard grantRevocations.count > 0 else { return }
        for key in dirtyKeys {
            if key.kind == .grant, let grant = grants[key.sortKey]?.grant, grant.expiresAt == nil,
                let revocation = revocation(of: grant)
            {
                remove(revocation)
                setManagedBy(revocation.managedBy, ofGrantMatching: grant)
            }
            guard var record = holder(at: key) else { continue }
            for source in sources(of: record) {
                guard let holder = source.holder, let revocation = revocation(ofPolicy: source.policyName, on: holder)
                else { continue }
                remove(revocation)
                record.managedGrants.removeAll { $0.policyName == source.policyName }
                record.managedGrants.append(.init(policyName: source.policyName, managedBy: revocation.managedBy))
                put(record)
            }
        }
    }

    private func holder(at key: RowKey) -> (any PolicyHolding)? {
        switch key.kind {
        case .user: users[key.sortKey]
        case .group: groups[key.sortKey]
        case .role: roles[key.sortKey]
        default: nil
        }
    }
}
