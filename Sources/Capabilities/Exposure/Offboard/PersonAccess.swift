internal import Identities
internal import SignIn
internal import State

/// The access that one person has.
struct PersonAccess: Codable, Sendable {
    struct Grant: Codable, Hashable, Sendable {
        let account: String
        /// `person`, `team` or `domain`; for a policy, `role`, `user` or `group`.
        let kind: String
        let name: String
        /// `read`, `write`, `admin`, `sign-in` for a grant in a role's trust policy, or `policy` for any other policy.
        let right: String
        var pattern: String?
        var role: String?
        /// True if the grant applies only after an approved request; otherwise nil.
        var needsApproval: Bool?
        /// The names of the files of `conclave apply` that declare the grant.
        var managedBy: [String]?
    }

    struct Request: Codable, Sendable {
        let account: String
        let id: String
        let right: String
        let pattern: String
    }

    /// An address or subject of the person that files of `conclave apply` name, as a grantee or an approver.
    struct DeclaredName: Codable, Sendable {
        let account: String
        let name: String
        /// True if the account has recorded the offboarding for all those files already; otherwise nil.
        var isOffboarded: Bool?
    }

    let names: PersonNames
    let addresses: [String]
    /// Those of `addresses` that the provider has also verified for another subject. Their grants are not removed.
    let sharedAddresses: [String]
    /// The person's groups at the provider; nil unless a session, or an earlier offboarding, tells them.
    var teams: [String]?
    var sessions = 0
    var requests: [Request] = []
    /// The grants to this person, which offboarding removes.
    var grants: [Grant] = []
    /// The grants that apply again if the person signs in again, and those to a name that may be theirs.
    var remaining: [Grant] = []
    /// The grants that name the person as an approver; nil if there are none. They remain, since changing one would
    /// end the approvals of other people.
    var approverOf: [Grant]?
    /// Nil if there are none.
    var declaredNames: [DeclaredName]?
    /// True if a file has any of the grants. A client of release 0.13.0 warns without it.
    var recordsRevocations: Bool?
    let otherRegions: [String]
    /// What the person could have used while the audit trail has a gap; nil if it has none.
    var possible: [PossibleAccess]?
    /// The personal logins that ``grants`` cover, if the person may have read them without a record in this region.
    var assumedLogins: ListExposedValues.AssumedLogins?
    /// Says that nothing is on record about the person. That is an error unless the audit trail has a gap.
    var warning: String?

    /// The subject, and the addresses that nobody else has.
    var ownVerifiedNames: [String] {
        [names.subject].compactMap(\.self) + addresses.filter { !sharedAddresses.contains($0) }
    }

    init(_ person: PersonCandidates.Candidate, sharedAddresses: Set<String>, otherRegions: [String]) {
        names = PersonNames(subject: person.subject, sessionNames: person.sessionNames.sorted())
        addresses = person.addresses.sorted()
        self.sharedAddresses = sharedAddresses.sorted()
        self.otherRegions = otherRegions
    }

    /// - Parameter otherNames: The person's unverified names.
    mutating func addGrants(of identities: AccountIdentities, in account: AccountID, otherNames: Set<String>) {
        let own =
            addresses.filter { !sharedAddresses.contains($0) }.map { AccessGrant.Grantee.person(address: $0) }
            + [names.subject].compactMap { $0.map { .person(subject: $0) } }
        let possibleAddresses = Set(addresses + otherNames.map { $0.lowercased() }.filter { $0.contains("@") })
        func mayApply(_ grant: Grant) -> Bool {
            switch grant.kind {
            case "team": teams?.contains(grant.name) == true
            case "domain": possibleAddresses.contains { $0.hasSuffix("@" + grant.name) }
            default: possibleAddresses.contains(grant.name)
            }
        }
        let possibleApprovers = own + possibleAddresses.map { .person(address: $0) }
        var approvedGrants = approverOf ?? []
        for stored in identities.allGrants {
            let grant = Grant(stored, in: account)
            if own.contains(where: stored.grantee.isSame) {
                grants.append(grant)
                continue
            }
            if mayApply(grant) { remaining.append(grant) }
            if stored.approval?.allApprovers.contains(where: possibleApprovers.contains) == true {
                approvedGrants.append(grant)
            }
        }
        approverOf = approvedGrants.isEmpty ? nil : approvedGrants
        for person in own {
            let files = identities.files(naming: person)
            guard !files.isEmpty else { continue }
            var declared = DeclaredName(account: account.description, name: person.name)
            if identities.offboarding(of: person)?.managedBy == files { declared.isOffboarded = true }
            declaredNames = (declaredNames ?? []) + [declared]
        }
        remaining += Grant.signInGrants(of: identities, in: account).filter(mayApply)
    }
}

extension PersonAccess.Grant {
    init(_ stored: AccessGrant, in account: AccountID) {
        self.init(
            account: account.description, kind: stored.grantee.kind.rawValue, name: stored.grantee.name,
            right: stored.right.rawValue, pattern: stored.right.takesPattern ? stored.pattern : nil,
            needsApproval: stored.approval == nil ? nil : true, managedBy: stored.managedBy)
    }

    static func signInGrants(of identities: AccountIdentities, in account: AccountID) -> [Self] {
        identities.signInRoleNames.compactMap(identities.roleAndTrustPolicy).flatMap { role, _ in
            role.signInGrants.map {
                Self(
                    account: account.description, kind: $0.kind, name: $0.name, right: "sign-in",
                    role: role.identity.name)
            }
        }
    }
}
