/// Records that somebody has removed or narrowed, by hand, a grant that a file of `conclave apply` declares. No file
/// may then give back any part of what is gone.
///
/// It has a row of its own, written from feature level 11 on, since a repository's role goes with its last grant. It
/// ends when the whole grant is given by hand, or when no file would give back a part of it any more.
package struct GrantRevocation: IdentityRecord {
    /// The members from feature level 12 on.
    package struct Details: Codable, Equatable, Sendable {
        /// What the grant gave before; after several changes, on the laxest terms that it had. Nil for a
        /// provider, an offboarding, and a policy that had been edited already.
        var access: GrantedAccess?
        /// The unique ID of the role, user or group, which outlasts its name.
        package var holderID: String?
        /// Counts the changes by hand, so that a plan cannot forget one that it has not seen.
        package var revision = 1
        /// True once a file has replaced the grant's line with another for the same grantee. The revocation then lasts
        /// while a file names that grantee, so that reverting the rename gives nothing back.
        package var isLineReplaced: Bool?
    }

    /// The ``granteeKind`` of a revocation that stands for IAM's deleted provider of CI jobs, or its audience. A new
    /// grant would create the provider again, for all roles that trust it.
    package static let providerKind = "provider"
    /// The ``granteeKind`` of a revocation that stands for a person's offboarding. No file may give them a new grant, or
    /// make them an approver.
    package static let offboardingKind = "offboarding"

    static let kind = RowKind.grantRevocation
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.grantRevocations }

    /// A digest of the grantee, the right and the pattern. It omits the file's name and sign-in's issuer, so that a
    /// change of either does not bring the grant back.
    package let id: String
    /// `team`, `person`, `role`, `user`, `group`, ``providerKind`` or ``offboardingKind``.
    package let granteeKind: String
    package let granteeName: String
    /// Describes the grant.
    package let label: String
    /// The ARN of the caller, or `an operator`.
    package internal(set) var revokedBy = ""
    /// In seconds since 1970.
    package internal(set) var revokedAt: Int64 = 0
    /// The names of the files that would have undone it when they were last applied. Empty only for a provider
    /// that no file has needed yet.
    package internal(set) var managedBy: [String]
    package internal(set) var details: Details?

    var sortKey: SortKey { SortKey(id) }
    var lookupIDs: [String] { [] }

    /// What the grant gave, if that is known. Without ``details``, only the ``label`` of a grant to people tells.
    package var access: GrantedAccess? {
        if let details { return details.access }
        let words = label.split(separator: " ").dropFirst("the grant of".split(separator: " ").count).map(String.init)
        guard words.count > 2, let right = SecretGrant.Access(rawValue: words[0]) else { return nil }
        let pattern = right.takesPattern ? words[2] : "*"
        guard id == digest([granteeKind, granteeName, right.rawValue, pattern]) else { return nil }
        return GrantedAccess(right: right, pattern: pattern)
    }

    /// What to tell whoever revokes a grant that this file declares.
    package static func warning(aboutFile name: String) -> String {
        "the file '\(name)' still declares this access; remove it there, or applying the file fails. "
            + "'conclave apply' restores nothing that you revoke."
    }

    fileprivate static func id(of grant: AccessGrant) -> String {
        digest([grant.grantee.kind.rawValue, grant.grantee.name, grant.right.rawValue, grant.pattern])
    }

    fileprivate static func id(ofPolicy policyName: String, kind: String, holderName: String) -> String {
        digest([kind, holderName.asciiLowercased, policyName])
    }

    fileprivate static func id(ofProvider issuer: String) -> String { digest([providerKind, issuer]) }

    fileprivate static func id(ofOffboarded person: AccessGrant.Grantee) -> String {
        digest([offboardingKind, person.kind.rawValue, person.name])
    }
}

extension GrantRevocation {
    init(of grant: AccessGrant, managedBy files: [String]) {
        self.init(
            id: Self.id(of: grant), granteeKind: grant.grantee.kind.rawValue, granteeName: grant.grantee.name,
            label: grant.label, managedBy: files, details: Details(access: GrantedAccess(grant)))
    }

    init(of mark: ManagedGrantMark, on holder: any PolicyHolding, giving access: GrantedAccess?) {
        let kind = type(of: holder).kindName
        self.init(
            id: Self.id(ofPolicy: mark.policyName, kind: kind, holderName: holder.name), granteeKind: kind,
            granteeName: holder.name, label: "the policy \(mark.policyName) of the \(kind) \(holder.name)",
            managedBy: mark.managedBy, details: Details(access: access, holderID: holder.id))
    }

    init(ofProvider issuer: String, managedBy files: [String]) {
        self.init(
            id: Self.id(ofProvider: issuer), granteeKind: Self.providerKind, granteeName: issuer,
            label: "the IAM provider \(issuer)", managedBy: files, details: Details())
    }
}

extension AccountIdentities {
    package var allRevocations: [GrantRevocation] { Array(grantRevocations.all) }

    package func revocation(id: String) -> GrantRevocation? { grantRevocations[SortKey(id)] }

    package func revocation(of grant: AccessGrant) -> GrantRevocation? { revocation(id: GrantRevocation.id(of: grant)) }

    package func revocation(ofPolicy policyName: String, on holder: PolicyHolder) -> GrantRevocation? {
        revocation(id: GrantRevocation.id(ofPolicy: policyName, kind: holder.kindName, holderName: holder.name))
    }

    /// - Parameter issuer: A ``Policies/Issuer/name``.
    package func revocation(ofProvider issuer: String) -> GrantRevocation? {
        revocation(id: GrantRevocation.id(ofProvider: issuer))
    }

    package func offboarding(of person: AccessGrant.Grantee) -> GrantRevocation? {
        revocation(id: GrantRevocation.id(ofOffboarded: person))
    }

    /// Returns the files that name a person as a grantee or an approver, also in a line that is revoked.
    package func files(naming person: AccessGrant.Grantee) -> [String] {
        let grants = allGrants.filter {
            ([$0.grantee] + ($0.approval?.allApprovers ?? [])).contains(where: person.isSame)
        }
        let revocations = allRevocations.filter {
            let isOfPerson = [person.kind.rawValue, GrantRevocation.offboardingKind].contains($0.granteeKind)
            return isOfPerson && person.isSame(as: .init(kind: .person, name: $0.granteeName))
                || $0.access?.terms.hasApprover(person) == true
        }
        return Set(grants.flatMap { $0.managedBy ?? [] } + revocations.flatMap(\.managedBy)).sorted()
    }

    /// Records a person's offboarding for the files that name them, if any do.
    package mutating func putOffboarding(
        of person: AccessGrant.Grantee, by caller: String, at now: Int64, filesMax: Int
    ) {
        let revocation = GrantRevocation(
            id: GrantRevocation.id(ofOffboarded: person), granteeKind: GrantRevocation.offboardingKind,
            granteeName: person.name, label: "all access of \(person.label)", revokedBy: caller, revokedAt: now,
            managedBy: Array(files(naming: person).prefix(filesMax)),
            details: .init(revision: (offboarding(of: person)?.details?.revision ?? 0) + 1))
        if !revocation.managedBy.isEmpty { put(revocation) }
    }

    /// Sets ``GrantRevocation/Details/isLineReplaced``.
    package mutating func markLineReplaced(of revocation: GrantRevocation) {
        var changed = revocation
        changed.details?.isLineReplaced = true
        changed.details?.revision += 1
        if changed != revocation { put(changed) }
    }

    /// Stores the revocation for these files. Without files, it ends.
    package mutating func setManagedBy(_ files: [String], of revocation: GrantRevocation) {
        var changed = revocation
        changed.managedBy = files
        if files.isEmpty { remove(revocation) } else { put(changed) }
    }

    /// Returns the role, user or group of a revocation under its present name; nil for other grantees.
    package func holder(of revocation: GrantRevocation) -> PolicyHolder? {
        let id = revocation.details?.holderID ?? ""
        let name = users[id: id]?.name ?? groups[id: id]?.name ?? revocation.granteeName
        return PolicyHolder(kind: revocation.granteeKind, name: name)
    }

    /// Whether some user gets the policies of both holders.
    package func haveCommonUser(_ left: PolicyHolder, _ right: PolicyHolder) -> Bool {
        func isMember(_ user: UserRecord?, of groupNames: String...) -> Bool {
            groupNames.allSatisfy { name in
                groups[SortKey(ignoringCase: name)].map { user?.groups.contains($0.id) == true } ?? false
            }
        }
        switch (left, right) {
        case (.user(let user), .group(let group)), (.group(let group), .user(let user)):
            return isMember(users[SortKey(ignoringCase: user)], of: group)
        case (.group(let first), .group(let second)): return users.all.contains { isMember($0, of: first, second) }
        default: return false
        }
    }
}
