package import API
internal import CommandLine
internal import Crypto
package import Identities
internal import JSON
internal import Providers
package import SignIn

/// Reads and changes the grants in a copy of an account. Planning and writing both use it, so a plan has passed every
/// check of its writes. After an error, discard the copy.
package struct GrantEditor {
    package enum Lookup {
        case editable(Managed<DeclaredGrant>?)
        /// Something that no file may touch has the grant's place. The reason continues the grant's label.
        case reserved(reason: String)
    }

    package var identities: AccountIdentities
    package let signIn: SignInSettings?
    /// In seconds since 1970.
    package let now: Int64
    /// The permissions that `conclave access grant` and `revoke` would need for the changes so far.
    package var permissions: Set<GrantPermission> = []

    package init(identities: AccountIdentities, signIn: SignInSettings?, now: Int64) {
        self.identities = identities
        self.signIn = signIn
        self.now = now
    }

    /// Validates a grant, and returns it as the account would list it.
    package func normalized(_ grant: DeclaredGrant) throws -> DeclaredGrant {
        grant.kind.isForPeople ? DeclaredGrant(try makeAccessGrant(grant)) : try normalizedPolicyGrant(grant)
    }

    /// Returns the grants that a file could declare, sorted, and describes the others. Scans the account.
    package func list() -> (grants: [Managed<DeclaredGrant>], notes: [String]) {
        var (grants, notes) = listPolicyGrants()
        for grant in identities.allGrants where !grant.hasExpired(at: now) {
            if grant.expiresAt == nil {
                grants.append(Managed(item: DeclaredGrant(grant), managedBy: grant.managedBy ?? []))
            } else {
                notes.append("\(DeclaredGrant(grant).label) is a timed grant")
            }
        }
        let sorted = grants.map { (key: $0.item.key, grant: $0) }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        return (sorted.map(\.grant), notes.sorted())
    }

    /// Finds the grant that has the same key as a normalized one.
    package func lookUp(_ grant: DeclaredGrant) throws -> Lookup {
        try grant.kind.isForPeople ? lookUpAccessGrant(grant) : lookUpPolicyGrant(grant)
    }

    /// Returns the grant with the same key as a normalized one, unless it is missing, timed or edited.
    package func presentGrant(like grant: DeclaredGrant) throws -> DeclaredGrant? {
        if case .editable(let present) = try lookUp(grant) { present?.item } else { nil }
    }

    private func lookUpAccessGrant(_ grant: DeclaredGrant) throws -> Lookup {
        guard let stored = try storedAccessGrant(grant), !stored.hasExpired(at: now) else { return .editable(nil) }
        guard stored.expiresAt == nil else {
            return .reserved(reason: "exists as a timed grant; revoke that or wait for its end, and apply again")
        }
        return .editable(Managed(item: DeclaredGrant(stored), managedBy: stored.managedBy ?? []))
    }

    package func arn(_ resource: String) -> String {
        "arn:\(identities.partition):iam::\(identities.account):\(resource)"
    }

    var newRoleID: String { UniqueID.make(.role, random: SecureRandom.bytes(UniqueID.randomByteCount)) }

    // MARK: Teams and people

    package func storedAccessGrant(_ grant: DeclaredGrant) throws -> AccessGrant? {
        identities.grant(matching: try lookupKey(of: grant))
    }

    /// Returns the grant without its terms.
    package func lookupKey(of grant: DeclaredGrant) throws -> AccessGrant {
        AccessGrant(
            id: "", issuer: grant.issuer ?? "",
            grantee: .init(kind: grant.kind == .team ? .team : .person, name: grant.name), right: grant.right,
            pattern: try SecretPattern(grant.pattern))
    }

    /// Notes the permissions of PutAccessGrant or DeleteAccessGrant.
    package mutating func requireForPeople(_ operation: String, _ actions: [String]) {
        let resources = ["*", arn("role/\(AccessGrant.roleName)")]
        permissions.insert(GrantPermission(action: operation, arn: "*"))
        for action in actions { permissions.formUnion(resources.map { .init(action: action, arn: $0) }) }
    }

    package mutating func changeAccessGrant(_ grant: DeclaredGrant, _ change: Change<DeclaredGrant>) throws {
        let roleARN = arn("role/\(AccessGrant.roleName)")
        if let stored = try storedAccessGrant(grant), let old = change.old?.item,
            change.new == nil || grant.dropsSafeguard(of: old)
        {
            requireForPeople("conclave:DeleteAccessGrant", AccessGrant.iamActionsToDelete)
            identities.removeGrant(matching: stored)
        }
        guard let new = change.new else { return }
        requireForPeople("conclave:PutAccessGrant", AccessGrant.iamActionsToPut)
        if identities.grantRole == nil { permissions.insert(GrantPermission(action: "iam:CreateRole", arn: roleARN)) }
        if !change.changesOnlyOwners { _ = try identities.putGrant(makeAccessGrant(grant), roleID: newRoleID, at: now) }
        if let stored = try storedAccessGrant(grant) { identities.setManagedBy(new.managedBy, ofGrantMatching: stored) }
    }

    /// Goes through the input of PutAccessGrant, so that both accept the same grants.
    package func makeAccessGrant(_ grant: DeclaredGrant) throws -> AccessGrant {
        let input = JSONWriter.text { json in
            json.member(grant.kind == .team ? "Team" : "Person", grant.name)
            json.member("Right", grant.right.rawValue)
            if grant.right.takesPattern || grant.pattern != "*" { json.member("Pattern", grant.pattern) }
            json.member("RequireMfa", grant.requireMfa == true)
            guard let approval = grant.approval else { return }
            json.array("ApproverTeams", approval.teams) { $0.string($1) }
            json.array("ApproverPeople", approval.people) { $0.string($1) }
            json.member("MaxDurationSeconds", approval.maxSeconds)
            json.member("RotateAfter", approval.rotateAfter == true)
            json.member("ShowNames", approval.showNames == true)
        }
        return try AccessGrant(input: try JSONReader.read(input.utf8.span.bytes), signIn: signIn, at: now)
    }

    package static func apiError(for error: any Error) -> APIError {
        error as? APIError ?? APIError(.invalidRequest, message(of: error))
    }

    /// Returns the sentence of an error that the editor has thrown.
    package static func message(of error: any Error) -> String {
        switch error {
        case let error as APIError: error.message ?? "the grant is invalid"
        case let error as IdentityFailure: error.message ?? error.code.rawValue
        case let error as SecretPattern.Invalid: "the pattern \(error.reason)"
        default: "\(error)"
        }
    }
}
