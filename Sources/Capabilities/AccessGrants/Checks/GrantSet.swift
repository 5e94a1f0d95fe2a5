package import Identities
internal import SignIn

/// The grants of an account that can require an approval or bypass one, as they are at one moment.
package struct GrantSet {
    private var grantsByGrantee: [Holder: [AccessGrant]] = [:]
    /// The roles to which `conclave sign-in grant` admits a team, a person or a domain.
    private var signIns: [Holder: [(role: String, requiresSecondFactor: Bool)]] = [:]
    private var grantsByRole: [String: [EffectiveGrant]] = [:]

    /// A team, a person or a domain at an issuer. Names are bytes, since equivalent Unicode spellings are different teams.
    struct Holder: Hashable {
        let issuer: String
        let kind: String
        let name: [UInt8]

        /// For a grant of `conclave sign-in grant`, which names a person only by address.
        init(issuer: String, kind: String, name: String) {
            self.issuer = issuer
            self.kind = kind
            self.name = Array((kind == "team" ? name : name.lowercased()).utf8)
        }

        init(of grant: AccessGrant) {
            issuer = grant.issuer
            kind = grant.grantee.kind.rawValue
            name = Array(grant.grantee.name.utf8)
        }
    }

    /// Holds only grants to teams and people.
    package init(grants: [AccessGrant]) { grantsByGrantee = Dictionary(grouping: grants, by: Holder.init(of:)) }

    /// Leaves out the roles with a Deny or a boundary, which may take away what their grants give. Those of the shared
    /// role apply to approved access too, so that role always counts.
    ///
    /// - Parameter issuer: The only issuer whose grants count; nil for all.
    package init(_ identities: AccountIdentities, issuer: String?) {
        self.init(grants: identities.allGrants.filter { issuer == nil || $0.issuer == issuer }, withRolesOf: identities)
    }

    /// Like ``init(_:issuer:)``, for some of the account's grants to teams and people.
    package init(grants: [AccessGrant], withRolesOf identities: AccountIdentities) {
        self.init(grants: grants)
        guard grants.contains(where: { $0.approval != nil }) else { return }
        grantsByRole[AccessGrant.roleName] = Self.grants(ofRole: AccessGrant.roleName, in: identities)
        for (role, _) in identities.signInRoleNames.compactMap(identities.roleAndTrustPolicy) {
            let name = role.identity.name
            guard name.lowercased() != AccessGrant.roleName else { continue }
            let roleGrants = Self.grants(ofRole: name, in: identities)
            guard !roleGrants.isEmpty, identities.limits(ofRole: name).isEmpty else { continue }
            grantsByRole[name] = roleGrants
            for signIn in role.signInGrants {
                let holder = Holder(issuer: signIn.issuer ?? "", kind: signIn.kind, name: signIn.name)
                signIns[holder, default: []].append((name, signIn.requiresSecondFactor))
            }
        }
    }

    private static func grants(ofRole role: String, in identities: AccountIdentities) -> [EffectiveGrant] {
        identities.policyDocuments(ofRole: role).compactMap { source, document in
            let isAdministrator = source.arn == "arn:\(identities.partition):iam::aws:policy/AdministratorAccess"
            let grant = identities.parseGrant(source.policyName, document)
            guard let pattern = isAdministrator ? "*" : grant?.pattern.text else { return nil }
            return EffectiveGrant(
                right: grant?.access ?? .admin, pattern: pattern, role: role, policyARN: source.arn,
                policyName: source.policyName)
        }
    }

    /// The holders of a grant that needs approval, in a stable order.
    var holdersOnRequest: [Holder] {
        grantsByGrantee.filter { $0.value.contains { $0.approval != nil } }.keys.sorted {
            ($0.name + $0.kind.utf8).lexicographicallyPrecedes($1.name + $1.kind.utf8)
        }
    }

    func approvals(of holder: Holder, at now: Int64) -> [AccessGrant] {
        (grantsByGrantee[holder] ?? []).filter { $0.approval != nil && !$0.hasExpired(at: now) }
    }

    /// Returns what every member of the holder has for certain: its own grants, those of the shared role, and those of
    /// the roles to which it, or the domain of its address, may sign in.
    func effectiveGrants(of holder: Holder, at now: Int64) -> [EffectiveGrant] {
        let own = (grantsByGrantee[holder] ?? []).filter { !$0.hasExpired(at: now) }
        guard let grantee = own.first?.grantee else { return [] }
        var routes = [holder]
        if grantee.isAddress, let domain = grantee.name.split(separator: "@").last {
            routes.append(Holder(issuer: holder.issuer, kind: "domain", name: String(domain)))
        }
        var grants = own.map(EffectiveGrant.init) + (grantsByRole[AccessGrant.roleName] ?? [])
        for route in routes {
            for (role, requiresSecondFactor) in signIns[route] ?? [] {
                for var grant in grantsByRole[role] ?? [] {
                    grant.signIn = route
                    grant.requiresSecondFactor = requiresSecondFactor
                    grants.append(grant)
                }
            }
        }
        return grants
    }
}
