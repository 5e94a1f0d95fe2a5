internal import JSON
internal import Policies

/// Creates, lists and removes the grants to teams and people.
extension AccountIdentities {
    private static let grantRoleTrustPolicy = """
        {"Version":"2012-10-17","Statement":[{"Sid":"PeopleWithGrants","Effect":"Allow","Principal":{"AWS":"*"},\
        "Action":"sts:AssumeRoleWithWebIdentity",\
        "Condition":{"Bool":{"conclave:SignIn":"true","conclave:HasGrant":"true"}}}]}
        """

    package var hasGrants: Bool { grants.count > 0 }

    package var allGrants: [AccessGrant] { grants.all.map(\.grant) }

    package func grant(id: String) -> AccessGrant? { grants[id: id]?.grant }

    /// The role to which grants admit people, if it exists.
    package var grantRole: Identity? { roles[SortKey(ignoringCase: AccessGrant.roleName)].map { identity($0) } }

    /// Whether grants count in sessions of a role. While ``grantRole`` has a Deny, a permissions boundary or an edited
    /// trust policy, they count only there, since another role would bypass those limits.
    package func grantsCount(inRole roleID: String) -> Bool {
        guard let record = roles[SortKey(ignoringCase: AccessGrant.roleName)] else { return false }
        if record.id == roleID { return true }
        guard let rolePolicies = policies(ofRole: record.id) else { return false }
        return rolePolicies.permissionsBoundary == nil && !rolePolicies.identity.policies.contains(where: \.hasDeny)
            && record.trustPolicy.text.filter { !$0.isWhitespace } == Self.grantRoleTrustPolicy
    }

    /// Stores a grant, in place of the one with the same grantee, right and pattern. Creates the ``grantRole`` if
    /// needed.
    ///
    /// - Parameter roleID: The unique ID for a new role.
    /// - Returns: The grant as stored, and the earlier one. They are equal if the terms have not changed.
    package mutating func putGrant(_ grant: AccessGrant, roleID: String, at now: Int64) throws(IdentityFailure) -> (
        stored: AccessGrant, previous: AccessGrant?
    ) {
        let previous = grants[GrantRecord(grant).sortKey]?.grant
        var stored = grant
        // A file keeps a grant whose terms are edited, so that it can still prune it. No file manages a timed grant.
        stored.managedBy = grant.expiresAt == nil ? previous?.managedBy : nil
        if let previous {
            let dropsApproval = previous.approval != nil && grant.approval == nil
            guard
                previous.hasExpired(at: now)
                    || !dropsApproval && (grant.requiresSecondFactor || !previous.requiresSecondFactor)
            else {
                throw IdentityFailure(
                    .invalidInput,
                    "This grant exists, and requires \(dropsApproval ? "approval" : "a second factor"). "
                        + "To drop that, revoke it first.")
            }
            stored.id = previous.id
            if RowCoding.encode(GrantRecord(stored)) != RowCoding.encode(GrantRecord(previous)) { stored.id = grant.id }
        } else {
            try Quota.grants.check(grants.count + 1)
        }
        try ensureGrantRole(id: roleID, at: now)
        put(GrantRecord(stored))
        return (stored, previous)
    }

    /// An unrelated role of the same name is refused, since every grantee would get its rights.
    private mutating func ensureGrantRole(id: String, at now: Int64) throws(IdentityFailure) {
        guard grantRole != nil else {
            _ = try createRole(
                AccessGrant.roleName, trustPolicy: Self.grantRoleTrustPolicy,
                description: "People who have a grant sign in to this role. See 'conclave access list'.", id: id,
                at: now)
            return
        }
        guard roleAndTrustPolicy(ofRole: AccessGrant.roleName)?.policy.admitsByGrant == true else {
            throw IdentityFailure(
                .invalidInput,
                "Grants need the role \(AccessGrant.roleName), but its trust policy does not admit people by their "
                    + "grants. Delete the role, or give it this trust policy: \(Self.grantRoleTrustPolicy)")
        }
    }

    /// - Returns: The removed grants.
    @discardableResult
    package mutating func removeGrants(max: Int = .max, where isRemoved: (AccessGrant) -> Bool) -> [AccessGrant] {
        let records = Array(grants.all).filter { isRemoved($0.grant) }.prefix(max)
        for record in records { remove(record) }
        return records.map(\.grant)
    }

    package typealias PolicyGrant = (source: PolicySource, right: SecretGrant.Access, pattern: String)

    /// The policies of roles, users and groups that `conclave access grant` wrote, and each attachment of
    /// `AdministratorAccess`. Scans every role, user and group.
    package var policyGrants: [PolicyGrant] { holders.flatMap { documents(of: $0).compactMap(policyGrant) } }

    /// The policies of roles, users and groups that are not among the ``policyGrants``.
    package var otherPolicies: [(source: PolicySource, document: String)] {
        holders.flatMap { documents(of: $0).filter { policyGrant($0.source, $0.document) == nil } }
    }

    /// The policies that a file of `conclave apply` has written, and that somebody has changed since.
    package var editedGrants: [(source: PolicySource, managedBy: [String])] {
        holders.filter { !$0.managedGrants.isEmpty }.flatMap { holder in
            documents(of: holder).compactMap { source, document -> (source: PolicySource, managedBy: [String])? in
                guard let mark = holder.managedGrants.first(where: { $0.policyName == source.policyName }),
                    parseGrant(source.policyName, document)?.policyName != source.policyName
                else { return nil }
                return (source, mark.managedBy)
            }
        }
    }

    var holders: [any PolicyHolding] { Array(roles.all) + Array(users.all) + Array(groups.all) }

    /// The policies of the ``grantRole`` that are not among the ``policyGrants``.
    package var grantRolePolicies: [(source: PolicySource, document: String)] {
        policyDocuments(ofRole: AccessGrant.roleName).filter { policyGrant($0.source, $0.document) == nil }
    }

    package func policyDocuments(ofRole name: String) -> [(source: PolicySource, document: String)] {
        roles[SortKey(ignoringCase: name)].map { documents(of: $0) } ?? []
    }

    func documents(of holder: any PolicyHolding) -> [(source: PolicySource, document: String)] {
        let documents =
            holder.inlinePolicies.map { $0.document.text }
            + holder.attachedPolicies.map { id in
                policyRecord(policyID: id).flatMap { policy in
                    policy.versions.first { $0.number == policy.defaultVersion }?.document.text
                } ?? ""
            }
        return zip(sources(of: holder), documents).map { ($0, $1) }
    }

    private func policyGrant(_ source: PolicySource, _ document: String) -> PolicyGrant? {
        if source.arn == "arn:\(partition):iam::aws:policy/AdministratorAccess" { return (source, .admin, "*") }
        return parseGrant(source.policyName, document).map { (source, $0.access, $0.pattern.text) }
    }

    /// - Returns: Nil unless the policy is exactly what `conclave access grant` writes.
    package func parseGrant(_ name: String, _ document: String) -> SecretGrant? {
        guard let access = [SecretGrant.Access.read, .write].first(where: { name.hasPrefix("conclave-\($0)-") }),
            let arn = (try? JSONReader.read(document.utf8.span.bytes))?.list("Statement").first?["Resource"]?.text,
            let pattern = SecretPattern(arn: arn)
        else { return nil }
        let grant = SecretGrant(access: access, pattern: pattern, partition: partition, account: account)
        return grant.matches(document: document) ? grant : nil
    }
}

extension AccessGrant.Grantee {
    /// Compares names byte for byte.
    package func isSame(as other: Self) -> Bool { kind == other.kind && name.hasSameBytes(as: other.name) }
}
