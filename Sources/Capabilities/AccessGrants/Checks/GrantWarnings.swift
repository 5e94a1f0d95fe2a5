internal import API
internal import Explain
package import Identities
package import SignIn
internal import State

/// Finds the grants that probably lack their intended effect: their names match nobody, or a wider right may bypass their
/// approval. Unlike ``ApprovalCheck``, it also goes by who is signed in and by hand-written policies, so it refuses
/// nothing. It ignores Denies and conditions. One value serves one call.
package struct GrantWarnings {
    package static let signInCountMax = 1_000
    /// The number of bypasses that are reported for one grant.
    private static let bypassCountMax = 5
    /// The cost of looking at a pair of grants that may overlap.
    private static let stepsPerPair = 20

    private let identities: AccountIdentities
    private let issuer: String
    private let names: GranteeCheck
    /// In seconds since 1970.
    private let now: Int64
    /// Bounds the work on patterns. Comparing two costs about the product of their lengths.
    private var stepsLeft = 50_000_000
    private var grantsByGrantee: [AccessGrant.Grantee: PrefixIndex<AccessGrant>] = [:]
    private var reachByGrantee: [AccessGrant.Grantee: [AccessGrant.Grantee]] = [:]
    private var allowsByRole: [String: [(policy: String, granted: SecretPattern?, statement: AllowStatement)]] = [:]
    /// The roles to which `conclave sign-in grant` has admitted each grantee.
    private var rolesByGrantee: [AccessGrant.Grantee: [String]] = [:]
    private var rolesByDomain: [String: [String]] = [:]
    private var domainByGrantee: [AccessGrant.Grantee: String?] = [:]

    package init(_ identities: AccountIdentities, _ settings: SignInSettings, signedIn people: [Person], at now: Int64)
    {
        self.identities = identities
        self.now = now
        issuer = settings.issuerName
        names = GranteeCheck(settings, signedIn: people)
        for (role, _) in identities.signInRoleNames.compactMap(identities.roleAndTrustPolicy) {
            for grant in role.signInGrants where grant.issuer == issuer {
                if let grantee = AccessGrant.Grantee(signInKind: grant.kind, name: grant.name) {
                    rolesByGrantee[grantee, default: []].append(role.identity.name)
                } else {
                    rolesByDomain[grant.name.lowercased(), default: []].append(role.identity.name)
                }
            }
        }
    }

    /// Reads the caller's account and its sign-ins. Returns nil while sign-in is not enabled.
    init?(_ call: Call, _ store: StateStore, ignoring replaced: AccessGrant? = nil) throws {
        guard let settings = try store.signIn.settings(),
            var identities = try call.services.identities.account(call.account)?.identities
        else { return nil }
        if let replaced { identities.removeGrants { $0.id == replaced.id } }
        let sessions = try store.signIn.sessions(at: call.now, limit: Self.signInCountMax) {
            $0.role.account == call.account
        }
        self.init(identities, settings, signedIn: sessions.map(\.person), at: call.epochSeconds)
    }

    package mutating func warnings(about grant: AccessGrant) -> [String] { review(grant).warnings }

    /// Returns all warnings about a grant, and those among them that a role causes.
    ///
    /// - Parameter isNew: Whether to leave out what ``ApprovalCheck`` reports about the grantee's own grants.
    mutating func review(_ grant: AccessGrant, isNew: Bool = false) -> (
        warnings: [String], byRole: [(role: String, warning: String)]
    ) {
        guard grant.issuer == issuer else { return ([], []) }
        let approvers = grant.approval?.allApprovers ?? []
        var warnings = ([grant.grantee] + approvers.filter { $0 != grant.grantee }).compactMap(names.warning(about:))
        guard grant.approval != nil else { return (warnings, []) }
        if grant.grantee.kind == .person, approvers == [grant.grantee] {
            warnings.append("Nobody can approve, since \(grant.grantee.label) cannot answer their own requests.")
        }
        var bypasses: [String] = []
        for grantee in reach(of: grant.grantee) where stepsLeft >= 0 {
            let candidates = grants(to: grantee).values(overlapping: grant.literalPrefix)
            stepsLeft -= candidates.count * Self.stepsPerPair
            for other in candidates where bypasses.count < Self.bypassCountMax {
                if isNew, Self.isProvable(other, against: grant) { continue }
                if let bypass = bypass(of: grant, by: other) { bypasses.append(bypass) }
            }
        }
        let byRole = roles(of: grant.grantee).flatMap { role in
            self.bypasses(of: grant, inRole: role).map { (role: role, warning: $0) }
        }.prefix(Self.bypassCountMax - bypasses.count)
        return (warnings + bypasses + byRole.map(\.warning) + incompleteWarnings, Array(byRole))
    }

    /// Returns the warnings about a grant that is about to be stored, and about the approvals that it bypasses.
    mutating func warnings(aboutNew grant: AccessGrant) -> [String] {
        var warnings = review(grant, isNew: true).warnings
        let countMax = warnings.count + Self.bypassCountMax
        for guarded in identities.allGrants where guarded.approval != nil && warnings.count < countMax {
            guard guarded.issuer == issuer, !guarded.hasExpired(at: now), grant.mayOverlap(guarded),
                !Self.isProvable(grant, against: guarded),
                reach(of: guarded.grantee).contains(where: grant.grantee.isSame),
                let bypass = bypass(of: guarded, by: grant)
            else { continue }
            warnings.append(bypass)
        }
        return warnings + incompleteWarnings.filter { !warnings.contains($0) }
    }

    private static func isProvable(_ other: AccessGrant, against guarded: AccessGrant) -> Bool {
        other.grantee.isSame(as: guarded.grantee) && !other.pattern.utf8.contains(UInt8(ascii: "$"))
    }

    func warning(aboutSignInOf kind: String, named name: String) -> String? {
        AccessGrant.Grantee(signInKind: kind, name: name).map(names.warning(about:)) ?? names.warning(aboutDomain: name)
    }

    private var incompleteWarnings: [String] {
        stepsLeft >= 0
            ? [] : ["There are too many patterns to compare. Check approvals with 'conclave access who-can'."]
    }

    /// The grantees whose rights the members of `grantee` have, as far as that is known.
    private mutating func reach(of grantee: AccessGrant.Grantee) -> [AccessGrant.Grantee] {
        let reach = reachByGrantee[grantee] ?? [grantee] + names.grantees(including: grantee)
        reachByGrantee[grantee] = reach
        return reach
    }

    /// The roles to which the members of `grantee` can sign in, as far as that is known.
    private mutating func roles(of grantee: AccessGrant.Grantee) -> [String] {
        let domain = domainByGrantee[grantee] ?? names.domain(of: grantee)
        domainByGrantee.updateValue(domain, forKey: grantee)
        var roles = Set(domain.flatMap { rolesByDomain[$0] } ?? [])
        for other in reach(of: grantee) { roles.formUnion(rolesByGrantee[other] ?? []) }
        return roles.union([AccessGrant.roleName]).sorted()
    }

    private mutating func grants(to grantee: AccessGrant.Grantee) -> PrefixIndex<AccessGrant> {
        let grants =
            grantsByGrantee[grantee]
            ?? PrefixIndex(grants: identities.grants(to: grantee, at: issuer).filter { !$0.hasExpired(at: now) })
        grantsByGrantee[grantee] = grants
        return grants
    }

    private mutating func spendSteps(_ length: Int, _ otherLength: Int) -> Bool {
        stepsLeft -= 1_000 + length * otherLength
        return stepsLeft >= 0
    }

    /// A lesser right, or a pattern inside the guarded one, is a deliberate exception and no bypass.
    private mutating func bypass(of guarded: AccessGrant, by other: AccessGrant) -> String? {
        guard stepsLeft >= 0, other.right >= guarded.right,
            (other.grantee, other.right, other.pattern) != (guarded.grantee, guarded.right, guarded.pattern),
            let approvers = guarded.approval?.allApprovers,
            other.approval?.allApprovers.allSatisfy(approvers.contains) != true,
            spendSteps(other.pattern.utf8.count, guarded.pattern.utf8.count),
            let pattern = try? SecretPattern(guarded.pattern), let otherPattern = try? SecretPattern(other.pattern)
        else { return nil }
        let isCovered = other.covers(guarded.right, on: pattern)
        guard isCovered || other.overlaps(pattern.text) && !pattern.contains(otherPattern) else { return nil }
        let terms = other.approval.map { "after approval by \($0.approvers)" } ?? "without approval"
        return "The approval of \(guarded.label) can be bypassed: \(other.label) allows "
            + "\(isCovered ? "the same" : "a part of it") \(terms). Grants add up, so narrow or revoke that one."
    }

    private mutating func bypasses(of guarded: AccessGrant, inRole role: String) -> [String] {
        let allows =
            allowsByRole[role]
            ?? identities.policyDocuments(ofRole: role).flatMap { source, document in
                let granted = identities.parseGrant(source.policyName, document)?.pattern
                return AllowStatement.all(in: document).map {
                    (policy: source.policyName, granted: granted, statement: $0)
                }
            }
        allowsByRole[role] = allows
        guard !allows.isEmpty, stepsLeft >= 0, let pattern = try? SecretPattern(guarded.pattern) else { return [] }
        let arn = SecretGrant(
            access: guarded.right, pattern: pattern, partition: identities.partition, account: identities.account
        ).resourceARN
        let action =
            switch guarded.right {
            case .read: pattern.isForParameters ? "ssm:GetParameter" : "secretsmanager:GetSecretValue"
            case .write: pattern.isForParameters ? "ssm:PutParameter" : "secretsmanager:PutSecretValue"
            case .admin: "iam:PutRolePolicy"
            case .audit: "conclave:SearchAuditRecords"
            }
        for (policy, granted, statement) in allows
        where spendSteps(statement.summary.utf8.count, pattern.text.utf8.count) {
            guard statement.allows(action), statement.covers(arn) else { continue }
            if let granted, pattern.contains(granted), !granted.contains(pattern) { continue }
            return [
                "The approval of \(guarded.label) can be bypassed: they can sign in to the role \(role), whose policy "
                    + "\(policy) may allow the same, or a part of it, without approval."
            ]
        }
        return []
    }
}

extension AccessGrant.Grantee {
    /// The grantee of a role's sign-in grant; nil for a domain.
    fileprivate init?(signInKind kind: String, name: String) {
        guard let kind = Kind(rawValue: kind) else { return nil }
        self = kind == .team ? .team(name) : .person(address: name)
    }
}
