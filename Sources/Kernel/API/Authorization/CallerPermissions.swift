package import Access
internal import Crypto
package import Identities
package import Policies
package import State
internal import Threads

/// A caller as policies see it, with all policies that apply to it. It is a class because every call passes it around,
/// and that copies only one reference.
package final class CallerPermissions: Sendable {
    package let caller: Caller
    package let policies: CallerPolicies
    /// The tags of the user or role, overridden by the session's tags, for `aws:PrincipalTag`.
    let tags: [String: String]
    /// The value of `aws:PrincipalArn`. For a role session, this is the role's ARN.
    package let arn: String
    /// The revision of the caller's account that these permissions were read from.
    package let basis: AuthorizationRevision
    /// The revision of the source account (see ``IdentityCache/sourceAccount(of:)``); nil unless the session is
    /// cross-account.
    let sourceAccountBasis: AuthorizationRevision?
    /// Set if the session originates from a sign-in.
    package let person: SignedInPerson?
    /// The person's grants, which ``policies`` includes. Nil if the caller has none.
    package let grants: PersonGrants?
    /// The same caller without approved requests; nil if there are none.
    let withoutApprovals: CallerPermissions?

    package init(
        caller: Caller, policies: CallerPolicies, tags: [String: String], arn: String, basis: AuthorizationRevision,
        sourceAccountBasis: AuthorizationRevision? = nil,
        person: SignedInPerson? = nil, grants: PersonGrants? = nil
    ) {
        self.person = person
        self.grants = grants
        withoutApprovals = grants?.policiesWithoutApprovals.map {
            CallerPermissions(
                caller: caller, policies: $0, tags: tags, arn: arn, basis: basis,
                sourceAccountBasis: sourceAccountBasis, person: person)
        }
        self.caller = caller
        self.policies = policies
        self.tags = tags
        self.arn = arn
        self.basis = basis
        self.sourceAccountBasis = sourceAccountBasis
    }

    /// Changes with the caller's own policies, grants, name and tags, and is the same on every node and in the next
    /// session.
    ///
    /// - Parameter now: An expired grant's policy stays the same, but allows nothing.
    package func fingerprint(at now: Timestamp) -> String {
        let sets = [policies.identity, policies.permissionsBoundary, policies.session]
        let sums = sets.map { $0.map { String($0.policies.reduce(0) { $0 &+ $1.fingerprint }) } ?? "" }
        let expiredCount = grants?.active.count { $0.grant.hasExpired(at: now.millisecondsSince1970 / 1_000) } ?? 0
        let parts = sums + [arn, String(expiredCount)] + tags.map { "\($0)=\($1)" }.sorted()
        return SHA256.hash(Array(parts.joined(separator: "\n").utf8).span.bytes).hex
    }
}

/// Caches ``CallerPermissions`` per access key or session, and rebuilds them when the account changes.
///
/// Thread-safe.
package final class CallerPermissionsCache: Sendable {
    private struct CachedPermissions {
        /// Retained so that no other principal can reuse its address, which is the cache key.
        let principal: Principal
        let permissions: CallerPermissions
        /// The permissions reflect all log entries up to this index.
        let appliedIndex: UInt64
    }

    private typealias Entries = SharedCache<ObjectIdentifier, CachedPermissions>

    private let identityCache: IdentityCache
    private let plainEntries = Entries(countMax: Principal.cachedCountMax)
    /// Has a lower limit, because each entry holds compiled policies of its own, whose size the caller chooses.
    private let entriesWithSessionPolicies = Entries(countMax: 4_096)

    package init(_ identityCache: IdentityCache) { self.identityCache = identityCache }

    private func entries(for principal: Principal) -> Entries {
        principal.hasSessionPolicies ? entriesWithSessionPolicies : plainEntries
    }

    /// Returns cached permissions that are current as of `index`, without reading the caller's account.
    ///
    /// - Parameter index: ``Applier/accountChangeIndex``.
    func permissions(of principal: Principal, asOf index: UInt64) -> CallerPermissions? {
        entries(for: principal).value(for: ObjectIdentifier(principal)) { $0.appliedIndex >= index }?.permissions
    }

    /// - Parameter sourceAccount: The account whose access key or sign-in opened the caller's session; nil unless the
    ///   session is cross-account.
    /// - Returns: Nil if the caller no longer exists, if its role is suspended, or if its access key, or the key or
    ///   approval that opened its session, is no longer valid.
    package func permissions(
        of principal: Principal, in account: IdentityCache.Account, sourceAccount: IdentityCache.Account?
    ) throws(APIError) -> CallerPermissions? {
        let id = ObjectIdentifier(principal)
        let entries = entries(for: principal)
        let appliedIndex = min(account.appliedIndex, sourceAccount?.appliedIndex ?? .max)
        if let cached = entries.value(
            for: id,
            where: {
                $0.permissions.basis == account.basis && $0.permissions.sourceAccountBasis == sourceAccount?.basis
            }
        ) {
            if cached.appliedIndex < appliedIndex {
                entries.insert(
                    CachedPermissions(
                        principal: principal, permissions: cached.permissions, appliedIndex: appliedIndex), for: id)
            }
            return cached.permissions
        }
        guard !account.identities.isDisabled else { return nil }
        if case .role(let id, _)? = principal.session?.source, account.identities.isSuspended(roleID: id) { return nil }
        if let key = principal.longTermKey, try !identityCache.isActive(key, in: sourceAccount ?? account) {
            return nil
        }
        var person: SignedInPerson?
        if let signIn = principal.session?.signIn {
            person = try identityCache.person(behind: signIn)
            let home = sourceAccount ?? account
            guard let person, !home.identities.isDisabled else { return nil }
            if let id = signIn.accessRequestID, try !identityCache.isApproved(id, of: person, in: home) { return nil }
        }
        if try identityCache.hasSignedOut(principal) { return nil }
        guard
            let permissions = CallerPermissions(
                principal, in: account, sourceAccountBasis: sourceAccount?.basis, person: person,
                grants: try identityCache.grants(of: principal, person, in: account))
        else { return nil }
        entries.insert(
            CachedPermissions(principal: principal, permissions: permissions, appliedIndex: appliedIndex), for: id)
        return permissions
    }
}

extension CallerPermissions {
    /// - Returns: Nil if the caller no longer exists, or has a policy that cannot be evaluated.
    package convenience init?(
        _ principal: Principal, in account: IdentityCache.Account, sourceAccountBasis: AuthorizationRevision? = nil,
        person: SignedInPerson? = nil, grants: PersonGrants? = nil
    ) {
        let identities = account.identities
        guard var policies = Self.policies(of: principal, identities) else { return nil }
        if let grants { policies.identity = grants.policies.identity }
        var tags: [String: String] = [:]
        for tag in principal.identityID.map(identities.tags(ofPrincipal:)) ?? [] {
            tags[tag.key.lowercased()] = tag.value
        }
        for tag in principal.session?.tags ?? [] { tags[tag.key.lowercased()] = tag.value }
        // A session keeps the name that its user or role had when it began, so look up the current ARN.
        let arn =
            principal.isFederated
            ? principal.arn : principal.identityID.flatMap(identities.principalARN) ?? principal.arn
        self.init(
            caller: Caller(principal, arn: arn, partition: identities.partition), policies: policies, tags: tags,
            arn: arn, basis: account.basis,
            sourceAccountBasis: sourceAccountBasis, person: person, grants: grants)
    }

    private static func policies(of principal: Principal, _ identities: AccountIdentities) -> CallerPolicies? {
        switch principal.kind {
        case .root: return CallerPolicies.none
        // An operation that accepts unsigned calls does its own authorization.
        case .anonymous: return nil
        case .user(let user): return identities.policies(ofUser: user.id)
        case .session(let session):
            let policies: CallerPolicies? =
                switch session.source {
                case .role(let id, _): identities.policies(ofRole: id)
                case .user(let user), .federatedUser(of: let user?): identities.policies(ofUser: user.id)
                case .root: CallerPolicies.none
                // The root may do everything, so only the session policies restrict its federated users.
                case .federatedUser(of: nil):
                    identities.policy(ofARN: "arn:\(identities.partition):iam::aws:policy/AdministratorAccess").map {
                        CallerPolicies(identity: PolicySet([$0]))
                    }
                }
            guard var policies else { return nil }
            guard let restrictions = sessionPolicies(session, identities) else { return nil }
            policies.session = restrictions.isEmpty && !session.isFederated ? nil : PolicySet(restrictions)
            return policies
        }
    }

    /// - Returns: Nil if any session policy is missing or invalid, since that policy might have denied something.
    private static func sessionPolicies(_ session: Session, _ identities: AccountIdentities) -> [Policy]? {
        var policies: [Policy] = []
        if let document = session.policy {
            guard let policy = try? Policy(stored: document, for: .session) else { return nil }
            policies.append(policy)
        }
        for arn in session.managedPolicyARNs {
            guard let policy = identities.policy(ofARN: arn) else { return nil }
            policies.append(policy)
        }
        return policies
    }
}

extension Session {
    /// Whether this is a federated user's session, which has only the permissions that its session policies grant.
    fileprivate var isFederated: Bool { if case .federatedUser = source { true } else { false } }
}

extension Principal {
    /// The unique ID of the caller's user or role.
    fileprivate var identityID: String? {
        switch kind {
        case .root, .anonymous: nil
        case .user(let user): user.id
        case .session(let session):
            switch session.source {
            case .role(let id, _): id
            case .user(let user), .federatedUser(of: let user?): user.id
            case .root, .federatedUser(of: nil): nil
            }
        }
    }
}

extension Principal {
    fileprivate var isFederated: Bool { session?.isFederated == true }
}

extension Caller {
    /// - Parameter arn: The current ARN, if the caller is a user.
    fileprivate init(_ principal: Principal, arn: String, partition: String) {
        self =
            switch principal.kind {
            case .root: .root(of: principal.account, partition: partition)
            case .user(let user): .identity(arn: arn, id: user.id)
            case .anonymous: .anonymous
            case .session(let session):
                switch session.source {
                case .role(let id, _): .roleSession(arn: principal.arn, roleID: id)
                case .root: .root(of: principal.account, partition: partition)
                case .user(let user): .identity(arn: arn, id: user.id)
                case .federatedUser(let user):
                    .federatedUser(
                        arn: principal.arn,
                        userARN: user.map { "arn:\(partition):iam::\(principal.account):user\($0.path)\($0.name)" }
                            ?? "",
                        userID: user?.id)
                }
            }
    }
}
