package import Access
internal import Identities
package import Policies
package import State
internal import Threads

/// A caller as policies see it, with all policies that come with it. A class, so that handing it on copies one reference: that happens at every call.
package final class CallerRights: Sendable {
    package let caller: Caller
    package let policies: CallerPolicies
    /// Tags of the user or role, and over them those of the session, for `aws:PrincipalTag`.
    let tags: [String: String]
    /// `aws:PrincipalArn`: of a session in a role, that of the role.
    package let arn: String
    /// What this was read from: the caller's account, and that of the key behind its session, if it is another.
    package let basis: AccessBasis
    let lenderBasis: AccessBasis?
    /// Of a session that comes from a sign-in.
    let person: SignedInPerson?

    package init(
        caller: Caller, policies: CallerPolicies, tags: [String: String], arn: String, basis: AccessBasis, lenderBasis: AccessBasis? = nil,
        person: SignedInPerson? = nil
    ) {
        self.person = person
        (self.caller, self.policies, self.tags, self.arn, self.basis, self.lenderBasis) = (caller, policies, tags, arn, basis, lenderBasis)
    }
}

/// Puts the rights of callers together: once for each key or session, and again when its account has changed.
///
/// Safe from any thread.
package final class CallerRightsCache: Sendable {
    /// Most that are kept; when there are more, all are dropped and made again.
    private static let countMax = 4_096

    private struct Known {
        /// Held, so that no other one gets its address.
        let principal: Principal
        let rights: CallerRights
        /// The rights are those of a state with everything up to here.
        let appliedIndex: UInt64
    }

    private let directory: IdentityDirectory
    private let known = SharedCache<ObjectIdentifier, Known>(countMax: countMax)

    package init(_ directory: IdentityDirectory) { self.directory = directory }

    /// Without a look at the caller's account.
    ///
    /// - Parameter index: ``Applier/accountIndex``.
    func rights(of principal: Principal, through index: UInt64) -> CallerRights? {
        known.value(for: ObjectIdentifier(principal)) { $0.appliedIndex >= index }?.rights
    }

    /// - Parameter lender: See ``IdentityDirectory/lender(to:)``.
    /// - Returns: Nil for a caller who is gone, or whose key does not count any more, be it that with which its session was opened.
    package func rights(
        of principal: Principal, in account: IdentityDirectory.Account, lender: IdentityDirectory.Account?
    ) throws(APIError) -> CallerRights? {
        let id = ObjectIdentifier(principal)
        let appliedIndex = min(account.appliedIndex, lender?.appliedIndex ?? .max)
        if let same = known.value(for: id, where: { $0.rights.basis == account.basis && $0.rights.lenderBasis == lender?.basis }) {
            if same.appliedIndex < appliedIndex {
                known.insert(Known(principal: principal, rights: same.rights, appliedIndex: appliedIndex), for: id)
            }
            return same.rights
        }
        guard !account.identities.isDisabled else { return nil }
        if let key = principal.longTermKey, try !directory.isActive(key, in: lender ?? account) { return nil }
        var person: SignedInPerson?
        if let signIn = principal.session?.signIn {
            person = try directory.person(behind: signIn)
            guard person != nil, !(lender ?? account).identities.isDisabled else { return nil }
        }
        if try directory.hasSignedOut(principal) { return nil }
        guard let rights = CallerRights(principal, in: account, lenderBasis: lender?.basis, person: person) else { return nil }
        known.insert(Known(principal: principal, rights: rights, appliedIndex: appliedIndex), for: id)
        return rights
    }
}

extension CallerRights {
    /// - Returns: Nil for a caller who is gone, or who has a policy without a meaning.
    package convenience init?(
        _ principal: Principal, in account: IdentityDirectory.Account, lenderBasis: AccessBasis? = nil, person: SignedInPerson? = nil
    ) {
        let identities = account.identities
        guard let policies = Self.policies(of: principal, identities) else { return nil }
        var tags: [String: String] = [:]
        for tag in principal.identityID.map(identities.tags(ofPrincipal:)) ?? [] { tags[tag.key.lowercased()] = tag.value }
        for tag in principal.session?.tags ?? [] { tags[tag.key.lowercased()] = tag.value }
        // A session has the name that its user or role had when it began.
        let arn = principal.isFederated ? principal.arn : principal.identityID.flatMap(identities.principalARN) ?? principal.arn
        self.init(
            caller: Caller(principal, arn: arn, partition: identities.partition), policies: policies, tags: tags, arn: arn, basis: account.basis,
            lenderBasis: lenderBasis, person: person)
    }

    private static func policies(of principal: Principal, _ identities: AccountIdentities) -> CallerPolicies? {
        switch principal.kind {
        case .root: return CallerPolicies.none
        // An operation that takes unsigned calls decides by itself who may call it.
        case .anonymous: return nil
        case .user(let user): return identities.policies(ofUser: user.id)
        case .session(let session):
            let policies: CallerPolicies? =
                switch session.source {
                case .role(let id, _): identities.policies(ofRole: id)
                case .user(let user), .federatedUser(of: let user?): identities.policies(ofUser: user.id)
                case .root: CallerPolicies.none
                // The root may do everything, so the session's own policies alone decide.
                case .federatedUser(of: nil):
                    identities.policy(ofARN: "arn:\(identities.partition):iam::aws:policy/AdministratorAccess").map {
                        CallerPolicies(identity: PolicySet([$0]))
                    }
                }
            guard var policies else { return nil }
            guard let limits = sessionPolicies(session, identities) else { return nil }
            policies.session = limits.isEmpty && !session.isFederated ? nil : PolicySet(limits)
            return policies
        }
    }

    /// - Returns: Nil if one of them is gone or has no meaning: it might have denied something.
    private static func sessionPolicies(_ session: Session, _ identities: AccountIdentities) -> [Policy]? {
        var policies: [Policy] = []
        if let document = session.policy {
            guard let policy = try? Policy(stored: document, for: .session) else { return nil }
            policies.append(policy)
        }
        for arn in session.managedPolicies {
            guard let policy = identities.policy(ofARN: arn) else { return nil }
            policies.append(policy)
        }
        return policies
    }
}

extension Session {
    /// Whether it has no right but those that its own policies give.
    fileprivate var isFederated: Bool { if case .federatedUser = source { true } else { false } }
}

extension Principal {
    /// Unique id of the user or role behind the caller.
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
    /// - Parameter arn: Of a user, as it is now.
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
                        arn: principal.arn, userARN: user.map { "arn:\(partition):iam::\(principal.account):user\($0.path)\($0.name)" } ?? "",
                        userID: user?.id)
                }
            }
    }
}
