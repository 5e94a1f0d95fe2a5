internal import CommandLine
internal import API
internal import Access
internal import AccessRequests
internal import Encodings
internal import IAM
internal import Identities
internal import Policies
internal import SignIn
internal import State

/// Provides the principals of one account, and placeholders for those of other accounts.
///
/// From another account it reads only the ARNs of principals that a policy names, which GetResourcePolicy shows too.
struct AccountPrincipals {
    let services: Services
    let account: IdentityCache.Account
    let signInSettings: SignInSettings?
    let signInRoleNames: [String]

    init(of account: IdentityCache.Account, _ services: Services) throws {
        self.services = services
        self.account = account
        signInSettings = try services.state.store.signIn.settings()
        signInRoleNames = account.identities.signInRoleNames
    }

    private var partition: String { services.scope.partition }
    private var accountID: String { account.basis.account.description }
    var root: AnalyzedPrincipal.Name {
        AnalyzedPrincipal.Name(kind: .root, text: "arn:\(partition):iam::\(accountID):root")
    }

    /// The account's users and roles.
    var usersAndRoles: [AnalyzedPrincipal.Name] {
        let roleARNPrefix = "arn:\(partition):iam::\(accountID):role/"
        return account.identities.principalARNs.map {
            AnalyzedPrincipal.Name(kind: $0.hasPrefix(roleARNPrefix) ? .role : .user, text: $0)
        }
    }

    /// The unexpired grants to teams and people of the current issuer.
    var currentGrants: [AccessGrant] {
        let issuer = signInSettings?.issuerName
        let now = services.now().millisecondsSince1970 / 1_000
        return account.identities.allGrants.filter { $0.issuer == issuer && !$0.hasExpired(at: now) }
    }

    /// The teams and people whose grants may concern a secret.
    ///
    /// - Parameter candidates: The grants to consider; nil for all ``currentGrants``.
    func grantees(of secretName: String, among candidates: [AccessGrant]? = nil) -> [AnalyzedPrincipal.Name] {
        let grants = (candidates ?? currentGrants).filter { $0.overlaps(secretName) }
        return Dictionary(grouping: grants, by: \.grantee).map { grantee, grants in
            AnalyzedPrincipal.Name(
                kind: grantee.kind == .team ? .team : .person, text: grantee.name, grantIDs: grants.map(\.id))
        }
    }

    /// Names the people whose approved requests may concern a secret.
    func approvalNotes(for secretName: String) throws -> [String] {
        try services.state.store.accessRequests.open(in: account.basis.account).filter {
            $0.state == .approved && $0.expiresAt > services.now()
                && (try? SecretPattern($0.pattern))?.matches(secretName) == true
        }.map {
            let end = UTCTime(millisecondsSince1970: $0.expiresAt.millisecondsSince1970).text.prefix(19)
            return
                "\($0.requester.name) has the approved request \($0.id) for \($0.right) on \($0.pattern), until \(end)Z."
        }
    }

    /// - Returns: Nil if the user or role no longer exists.
    func name(of namedPrincipal: NamedPrincipal) throws -> AnalyzedPrincipal.Name? {
        switch namedPrincipal {
        case .everyone: return AnalyzedPrincipal.Name(kind: .public, text: "*")
        case .service(let name): return AnalyzedPrincipal.Name(kind: .service, text: name)
        case .provider(let name): return AnalyzedPrincipal.Name(kind: .provider, text: name)
        case .account(let namedAccount):
            return namedAccount == accountID
                ? root : AnalyzedPrincipal.Name(kind: .account, text: "arn:\(partition):iam::\(namedAccount):root")
        case .arn(let arn): return name(of: arn, id: nil)
        case .id(let id):
            return try (account.identities.principalARN(id) ?? services.identities.arn(ofPrincipal: id)).map {
                name(of: $0, id: id)
            }
        }
    }

    private func name(of arn: String, id identityID: String?) -> AnalyzedPrincipal.Name {
        guard ResourceName(arn: arn)?.account == accountID else {
            return AnalyzedPrincipal.Name(kind: .external, text: arn, id: identityID)
        }
        return AnalyzedPrincipal.Name(
            kind: arn.contains(":sts::\(accountID):") ? .session : arn.contains(":\(accountID):role/") ? .role : .user,
            text: arn)
    }

    /// - Returns: Nil if the principal cannot sign calls, for example because it no longer exists or has an unreadable
    ///   policy.
    func resolve(_ name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        if name.kind == .team || name.kind == .person { return try grantee(name, inRole: AccessGrant.roleName) }
        if name.kind == .service || name.kind == .provider { return nil }
        let isLocal =
            [.root, .user, .role, .session].contains(name.kind)
            && !name.text.contains(":sts::\(accountID):federated-user/")
        var principal = try isLocal ? localPrincipal(name) : placeholder(for: name)
        principal?.signInSettings = signInSettings
        return principal
    }

    /// Evaluates a team or a person as a session in a role. Returns nil if grants do not count there.
    func grantee(_ name: AnalyzedPrincipal.Name, inRole roleName: String, sessionName: String? = nil) throws
        -> AnalyzedPrincipal?
    {
        let identities = account.identities
        guard !identities.isDisabled, let role = identities.roleAndTrustPolicy(ofRole: roleName)?.role.identity,
            identities.grantsCount(inRole: role.id)
        else { return nil }
        let arn = sessionName.map { "arn:\(partition):sts::\(accountID):assumed-role/\(roleName)/\($0)" } ?? role.arn
        let caller = try QueriedCaller(arn, services)
            .withGrants(identities.analyzedGrants(name.grantIDs.compactMap(identities.grant(id:)), inRole: role.id))
        return CallerPermissions(caller.principal, in: account, grants: caller.grants).map {
            AnalyzedPrincipal(
                name: name, principal: caller.principal, permissions: $0, now: caller.now, region: caller.region,
                localCaller: caller, signInSettings: signInSettings)
        }
    }

    private func localPrincipal(_ name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        let caller: QueriedCaller
        do { caller = try QueriedCaller(name.text, services) } catch is CommandFailure { return nil }
        let identities = caller.account.identities
        guard !identities.isDisabled, let permissions = CallerPermissions(caller.principal, in: caller.account) else {
            return nil
        }
        var principal = AnalyzedPrincipal(
            name: name, principal: caller.principal, permissions: permissions, now: caller.now, region: caller.region,
            localCaller: caller)
        guard caller.principal.session != nil,
            let trustPolicy = AssumableRole(permissions.arn, in: identities)?.trustPolicy
        else {
            return principal
        }
        principal.allowsSessionTags = trustPolicy.mayAllow(Action("sts:TagSession"))
        guard name.kind == .role, let role = ResourceName(arn: permissions.arn) else { return principal }
        principal.role = AnalyzedPrincipal.Role(
            name: role, trustPolicy: trustPolicy, attributes: identities.resourceAttributes(of: permissions.arn))
        return principal
    }

    /// Builds a placeholder for a principal whose own policies are not read; they are assumed to allow everything.
    private func placeholder(for name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        // A name without an account, such as `*`, gets an account number that no real account has.
        let accountNumber = ResourceName(arn: name.text)?.account ?? Principal.anonymous.account
        guard let placeholderAccountID = AccountID(accountNumber) else { return nil }
        let path = (ARN(name.text)?.resource ?? name.text).split(separator: "/").map(String.init)
        let now = services.now()
        let lastComponent = path.last ?? ""
        func session(_ source: Session.Source, _ name: String) -> Principal {
            let nowSeconds = now.millisecondsSince1970 / 1_000
            return Principal(
                .session(Session(source, name: name, issuedAt: nowSeconds, expiresAt: nowSeconds)), in: accountNumber,
                accessKeyID: "",
                partition: partition)
        }
        let (principal, caller): (Principal, Caller)
        var arn = name.text
        switch (path.first, path.count) {
        case ("role", 2...):
            principal = session(.role(id: name.id ?? "", name: lastComponent), QueriedCaller.placeholderSessionName)
            caller = .roleSession(arn: principal.arn, roleID: name.id)
        case ("assumed-role", 3):
            principal = session(.role(id: "", name: path[1]), lastComponent)
            arn = "arn:\(partition):iam::\(accountNumber):role/\(path[1])"
            caller = .roleSession(arn: principal.arn, roleID: nil)
        case ("federated-user", 2):
            principal = session(.federatedUser(of: nil), lastComponent)
            caller = .federatedUser(arn: principal.arn, userARN: "", userID: nil)
        default:
            // User names cannot contain a space, so only statements about the whole account apply to "any user".
            let user = Principal.User(id: name.id ?? "", name: name.kind == .external ? lastComponent : "any user")
            principal = Principal(.user(user), in: accountNumber, accessKeyID: "", partition: partition)
            caller = .identity(arn: name.kind == .external ? arn : principal.arn, id: name.id)
        }
        let allowAllPolicy = try Policy(
            stored: #"{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#, for: .identity)
        let permissions = CallerPermissions(
            caller: caller, policies: CallerPolicies(identity: PolicySet([allowAllPolicy])), tags: [:], arn: arn,
            basis: AuthorizationRevision(account: placeholderAccountID, revision: 0))
        return AnalyzedPrincipal(
            name: name, principal: principal, permissions: permissions, now: now, region: services.scope.region)
    }
}
