internal import AccessGrants
internal import Encodings
internal import IAM
internal import Identities

/// The rule that no file gives back what somebody has taken by hand.
///
/// A declared grant undoes a ``GrantRevocation`` if the two share a caller, a right and a name, and the grants that are
/// left do not give that shared part on terms as lax.
struct RevocationRule {
    /// Why a declared grant is not applied.
    struct Conflict {
        /// The revocations that the grant would undo.
        var revocationIDs: [String] = []
        /// Continues the grant's label.
        let reason: String
    }

    /// Why a revocation is kept although no line undoes it.
    enum Retention {
        /// The file has just dropped the grant's line, and has a new one for the same callers.
        case lineIsReplaced
        /// The file still names an offboarded person, or the callers of a line that was replaced earlier.
        case granteeIsNamed
    }

    private let editor: GrantEditor
    private let revocations: [GrantRevocation]
    /// Stands in for ``GrantRevocation/access`` where a row of feature level 11 lacks it, by the revocation's ID.
    private var assumedAccess: [String: GrantedAccess] = [:]
    /// Whether an issuer's missing provider has been deleted while in use. Finding that out scans the account.
    private var isProviderDeleted: [String: Bool] = [:]

    init(_ editor: GrantEditor) {
        self.editor = editor
        revocations = editor.identities.allRevocations
    }

    /// A row of feature level 11 has only a digest of a policy's pattern. The file's line for that policy supplies the
    /// pattern. If the line has gone, any new line for the same holder may have replaced it.
    init(_ editor: GrantEditor, file: String, declaring grants: [DeclaredGrant]) {
        self.init(editor)
        let unknown = revocations.filter { $0.details == nil && $0.access == nil }
        guard !unknown.isEmpty else { return }
        for revocation in unknown where revocation.managedBy.contains(file) {
            assumedAccess[revocation.id] = GrantedAccess(right: .write, pattern: nil)
        }
        for grant in grants {
            if let id = (try? editor.revocation(of: grant))?.id { assumedAccess[id] = try? grant.access }
        }
    }

    /// - Parameter grant: A normalized grant.
    /// - Returns: Nil if the grant gives nothing back.
    mutating func conflict(of grant: DeclaredGrant) throws -> Conflict? {
        let jobConflict = try conflict(overProviderOf: grant) ?? conflict(overLimitedJobsOf: grant)
        guard !revocations.isEmpty else { return jobConflict }
        let present = try editor.presentGrant(like: grant)
        guard present != grant else { return jobConflict }
        let ownID = try editor.revocation(of: grant)?.id
        let undone = try revocations.filter { try undoes($0, isOwn: $0.id == ownID, grant, replacing: present) }
        guard let revocation = undone.first(where: { $0.id == ownID }) ?? undone.first else {
            return jobConflict ?? conflict(overOffboardedPeopleIn: grant, replacing: present)
        }
        return Conflict(
            revocationIDs: undone.map(\.id) + (jobConflict?.revocationIDs ?? []),
            reason: Self.reason(why: grant, undoes: revocation, isOwn: revocation.id == ownID, replacing: present))
    }

    private func undoes(
        _ revocation: GrantRevocation, isOwn: Bool, _ grant: DeclaredGrant, replacing present: DeclaredGrant?
    ) throws -> Bool {
        if isOwn, present == nil { return true }
        guard try sharesCallers(grant, revocation), let revoked = access(of: revocation) else { return false }
        // A wider grant of the same grantee is not what the hand has left, and may be the next to be revoked.
        let own = try present.map { [try $0.access] } ?? []
        return try grant.access.restores(
            revoked, beyond: own + remainingGrants(of: revocation, at: grant.issuer).filter(revoked.includesScope))
    }

    /// Tells why a revocation must outlast a file that does not undo it.
    ///
    /// - Parameter grants: The file's normalized grants.
    /// - Returns: Nil if the file agrees with the revocation.
    func retention(of revocation: GrantRevocation, by file: String, declaring grants: [DeclaredGrant]) throws
        -> Retention?
    {
        if revocation.granteeKind == GrantRevocation.offboardingKind {
            let name = revocation.granteeName
            let isNamed = grants.contains {
                $0.kind == .person && $0.name == name || $0.approval?.people.contains(name) == true
            }
            return isNamed ? .granteeIsNamed : nil
        }
        let isReplaced = revocation.details?.isLineReplaced == true
        guard isReplaced || revocation.managedBy.contains(file), let revoked = revocation.access else { return nil }
        let lines = try grants.filter { try sharesCallers($0, revocation) }
        // The grant's own line is there on the stricter terms.
        guard try !lines.isEmpty && !lines.contains(where: { try editor.revocation(of: $0)?.id == revocation.id })
        else { return nil }
        // A row of feature level 11 cannot record a replacement, so any line may be one.
        if isReplaced || revocation.details == nil { return .granteeIsNamed }
        return try lines.contains { try isNew($0, in: file, replacing: revoked) } ? .lineIsReplaced : nil
    }

    /// A line that adopts what a hand has put in the revoked grant's place does not count as new.
    private func isNew(_ grant: DeclaredGrant, in file: String, replacing revoked: GrantedAccess) throws -> Bool {
        if case .editable(let present?) = try editor.lookUp(grant) {
            let access = try grant.access
            return !present.managedBy.contains(file) && !revoked.includesScope(of: access)
                && !access.includesScope(of: revoked)
        }
        guard let own = try editor.revocation(of: grant) else { return true }
        return !own.managedBy.contains(file) || own.details?.isLineReplaced == true
    }

    private func access(of revocation: GrantRevocation) -> GrantedAccess? {
        revocation.access ?? assumedAccess[revocation.id]
    }

    /// The members of a team are known only to the identity provider, so a team shares callers with nobody else.
    private func sharesCallers(_ grant: DeclaredGrant, _ revocation: GrantRevocation) throws -> Bool {
        guard !grant.kind.isForPeople else {
            return revocation.granteeKind == grant.kind.rawValue
                && revocation.granteeName.utf8.elementsEqual(grant.name.utf8)
        }
        guard let revokedHolder = editor.identities.holder(of: revocation) else { return false }
        if let jobs = try grant.repositoryTrust()?.jobs, access(of: revocation)?.jobs?.overlaps(jobs) == true {
            return true
        }
        let holder = try editor.holder(of: grant)
        let names = [revokedHolder.name.lowercased(), revocation.granteeName.lowercased()]
        return holder.kindName == revokedHolder.kindName && names.contains(holder.name.lowercased())
            || editor.identities.haveCommonUser(holder, revokedHolder)
    }

    /// Returns what the grantee of a revocation still has without a time limit.
    private func remainingGrants(of revocation: GrantRevocation, at issuer: String?) -> [GrantedAccess] {
        let identities = editor.identities
        if let kind = AccessGrant.Grantee.Kind(rawValue: revocation.granteeKind) {
            return identities.grants(to: .init(kind: kind, name: revocation.granteeName), at: issuer ?? "")
                .filter { $0.expiresAt == nil }.map(GrantedAccess.init)
        }
        guard let holder = identities.holder(of: revocation) else { return [] }
        let trust = holder.kindName == "role" ? editor.storedTrust(ofRole: holder.name) : nil
        // Nobody can tell which jobs an edited trust policy still admits.
        guard trust != nil || access(of: revocation)?.jobs == nil else { return [] }
        return ((try? identities.policyDocuments(of: holder)) ?? []).compactMap { source, document in
            identities.parseGrant(source.policyName, document).map {
                var access = GrantedAccess(right: $0.access, pattern: $0.pattern.text)
                access.terms.repositoryID = trust?.repositoryID
                return access
            }
        }
    }

    private static func reason(
        why grant: DeclaredGrant, undoes revocation: GrantRevocation, isOwn: Bool, replacing present: DeclaredGrant?
    ) -> String {
        let origin = origin(of: revocation)
        let command =
            switch present.map(grant.dropsSafeguard) {
            case true?: "'conclave access revoke' and then 'grant'"
            case false?: "'conclave access grant --reset all'"
            case nil: "'conclave access grant'"
            }
        guard isOwn else {
            return "overlaps \(revocation.label), which was revoked or narrowed \(origin); "
                + "leave that part out of the file, or give this grant with \(command)"
        }
        guard let present else {
            return "was revoked \(origin); remove it from the file, or give it again with \(command)"
        }
        let differences = Field.differences(from: grant.terms, to: present.terms).joined(separator: ", ")
        return "was narrowed \(origin) (\(differences)); change the file likewise, or give it again with \(command)"
    }

    private static func origin(of revocation: GrantRevocation) -> String {
        let time = UTCTime(millisecondsSince1970: revocation.revokedAt * 1_000).text.prefix(19)
        return "by \(revocation.revokedBy) at \(time)Z"
    }

    /// An offboarded person may stay an approver where they are one already.
    private func conflict(overOffboardedPeopleIn grant: DeclaredGrant, replacing present: DeclaredGrant?) -> Conflict? {
        let presentApprovers = present?.approval?.people ?? []
        let newApprovers = (grant.approval?.people ?? []).filter { !presentApprovers.contains($0) }
        let people = (grant.kind == .person ? [grant.name] : []) + newApprovers
        let offboardings = people.compactMap { editor.identities.offboarding(of: .init(kind: .person, name: $0)) }
        guard let first = offboardings.first else { return nil }
        return Conflict(
            revocationIDs: offboardings.map(\.id),
            reason: "names \(first.granteeName), who was offboarded \(Self.origin(of: first)); "
                + "remove them from the file, or give this grant with 'conclave access grant'")
    }

    /// A new grant would create a deleted provider again, for all roles that trust it.
    private mutating func conflict(overProviderOf grant: DeclaredGrant) throws -> Conflict? {
        guard let trust = try grant.repositoryTrust(), !editor.hasProvider(of: trust) else { return nil }
        let issuer = trust.issuer
        let revocation = editor.identities.revocation(ofProvider: issuer)
        isProviderDeleted[issuer] = isProviderDeleted[issuer] ?? (revocation != nil || hasGrants(toJobsOf: issuer))
        guard isProviderDeleted[issuer] == true else { return nil }
        return Conflict(
            revocationIDs: revocation.map { [$0.id] } ?? [],
            reason: "has lost its IAM provider or audience; restore that with 'conclave access grant', or remove the "
                + "grant from the file")
    }

    /// A job can choose among the roles that admit it, so a new grant on one role would bypass the limits of another.
    private func conflict(overLimitedJobsOf grant: DeclaredGrant) throws -> Conflict? {
        guard let trust = try grant.repositoryTrust() else { return nil }
        let (identities, ownRole) = (editor.identities, trust.roleName)
        let others = identities.roleNames(startingWith: trust.roleNamePrefix).filter { $0 != ownRole }
        guard !others.isEmpty, try editor.presentGrant(like: grant) == nil else { return nil }
        let ownLimits = identities.limits(ofRole: ownRole)
        for role in others where editor.storedTrust(ofRole: role)?.jobs.overlaps(trust.jobs) == true {
            let bypassed = identities.limits(ofRole: role).subtracting(ownLimits)
            guard !bypassed.isEmpty else { continue }
            let hasDeny = bypassed.contains { if case .deny = $0 { true } else { false } }
            return Conflict(
                reason: "would let jobs bypass the \(hasDeny ? "Deny" : "permissions boundary") of the role \(role); "
                    + "remove that in IAM, or give this grant with 'conclave access grant' and limit its role likewise")
        }
        return nil
    }

    /// Such grants show a deletion that no revocation records, as before feature level 12.
    private func hasGrants(toJobsOf issuer: String) -> Bool {
        editor.identities.policyGrants.contains {
            $0.source.holderKind == "role" && editor.storedTrust(ofRole: $0.source.holderName)?.issuer == issuer
        }
    }
}

extension DeclaredGrant {
    var approvalTerms: AccessGrant.ApprovalTerms? {
        approval.map { approval in
            AccessGrant.ApprovalTerms(
                approvers: approval.teams.map { .team($0) } + approval.people.map { .init(kind: .person, name: $0) },
                maxSeconds: approval.maxSeconds, rotatesAfter: approval.rotateAfter == true,
                showsNames: approval.showNames == true)
        }
    }

    var access: GrantedAccess {
        get throws {
            var access = GrantedAccess(right: right, pattern: pattern)
            access.terms = GrantTerms(requiresSecondFactor: requireMfa == true, approval: approvalTerms)
            access.terms.repositoryID = repositoryId
            access.jobs = try repositoryTrust()?.jobs
            return access
        }
    }

    /// Whether this grant gives the same grantee everything that the other does.
    func includes(_ other: DeclaredGrant, ignoringTerms: Bool) -> Bool {
        guard kind == other.kind, name == other.name, issuer == other.issuer,
            [nil, other.branch].contains(branch), [nil, other.environment].contains(environment),
            let own = try? access, let others = try? other.access
        else { return false }
        return own.includesScope(of: others) && (ignoringTerms || own.terms.includes(others.terms))
    }
}
