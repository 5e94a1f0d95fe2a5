internal import API
internal import Access
internal import IAM
internal import Identities
internal import Policies
internal import State

/// Provides the principals of one account, and stand-ins for those of other accounts.
///
/// From another account it reads only the ARNs of principals that a policy names, which GetResourcePolicy shows too.
struct PrincipalDirectory {
    let services: Services
    let account: IdentityDirectory.Account

    private var partition: String { services.scope.partition }
    private var id: String { account.basis.account.description }
    var root: AnalyzedPrincipal.Name { AnalyzedPrincipal.Name(kind: .root, text: "arn:\(partition):iam::\(id):root") }

    /// The account's users and roles.
    var members: [AnalyzedPrincipal.Name] {
        let role = "arn:\(partition):iam::\(id):role/"
        return account.identities.principalARNs.map {
            AnalyzedPrincipal.Name(kind: $0.hasPrefix(role) ? .role : .user, text: $0)
        }
    }

    /// - Returns: Nil if the user or role no longer exists.
    func name(of named: NamedPrincipal) throws -> AnalyzedPrincipal.Name? {
        switch named {
        case .everyone: return AnalyzedPrincipal.Name(kind: .public, text: "*")
        case .service(let name): return AnalyzedPrincipal.Name(kind: .service, text: name)
        case .provider(let name): return AnalyzedPrincipal.Name(kind: .provider, text: name)
        case .account(let other):
            return other == id
                ? root : AnalyzedPrincipal.Name(kind: .account, text: "arn:\(partition):iam::\(other):root")
        case .arn(let arn): return name(of: arn, id: nil)
        case .id(let id):
            return try (account.identities.principalARN(id) ?? services.identities.arn(ofPrincipal: id)).map {
                name(of: $0, id: id)
            }
        }
    }

    private func name(of arn: String, id identityID: String?) -> AnalyzedPrincipal.Name {
        guard ResourceName(arn: arn)?.account == id else {
            return AnalyzedPrincipal.Name(kind: .external, text: arn, id: identityID)
        }
        return AnalyzedPrincipal.Name(
            kind: arn.contains(":sts::\(id):") ? .session : arn.contains(":\(id):role/") ? .role : .user, text: arn)
    }

    /// - Returns: Nil if the principal cannot sign calls, for example because it no longer exists or has an unreadable
    ///   policy.
    func resolve(_ name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        switch name.kind {
        case .root, .user, .role, .session:
            try name.text.contains(":sts::\(id):federated-user/") ? standIn(for: name) : member(name)
        case .account, .external, .public: try standIn(for: name)
        case .service, .provider: nil
        }
    }

    private func member(_ name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        let caller: QueriedCaller
        do { caller = try QueriedCaller(name.text, services) } catch is OperatorError { return nil }
        let identities = caller.account.identities
        guard !identities.isDisabled, let rights = CallerRights(caller.principal, in: caller.account) else {
            return nil
        }
        var party = AnalyzedPrincipal(
            name: name, principal: caller.principal, rights: rights, now: caller.now, region: caller.region,
            localCaller: caller)
        guard caller.principal.session != nil, let trust = AssumableRole(rights.arn, in: identities)?.trustPolicy else {
            return party
        }
        party.allowsSessionTags = trust.mayAllow(Action("sts:TagSession"))
        guard name.kind == .role, let role = ResourceName(arn: rights.arn) else { return party }
        party.role = AnalyzedPrincipal.Role(
            name: role, trust: trust, facts: identities.resourceAttributes(of: rights.arn))
        return party
    }

    /// Builds a stand-in caller whose own policies allow everything.
    private func standIn(for name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        // The fallback is an account number that no real account has.
        let other = ResourceName(arn: name.text)?.account ?? Principal.anonymous.account
        guard let otherID = AccountID(other) else { return nil }
        let path =
            name.text.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false).last?.split(separator: "/")
            .map(String.init) ?? []
        let now = services.now()
        let last = path.last ?? ""
        func session(_ source: Session.Source, _ name: String) -> Principal {
            let second = now.millisecondsSince1970 / 1_000
            return Principal(
                .session(Session(source, name: name, issuedAt: second, expiresAt: second)), in: other, accessKeyID: "",
                partition: partition)
        }
        let (principal, caller): (Principal, Caller)
        var arn = name.text
        switch (path.first, path.count) {
        case ("role", 2...):
            principal = session(.role(id: name.id ?? "", name: last), QueriedCaller.anySession)
            caller = .roleSession(arn: principal.arn, roleID: name.id)
        case ("assumed-role", 3):
            principal = session(.role(id: "", name: path[1]), last)
            arn = "arn:\(partition):iam::\(other):role/\(path[1])"
            caller = .roleSession(arn: principal.arn, roleID: nil)
        case ("federated-user", 2):
            principal = session(.federatedUser(of: nil), last)
            caller = .federatedUser(arn: principal.arn, userARN: "", userID: nil)
        default:
            // User names cannot contain a space, so only statements about the whole account apply to "any user".
            let user = Principal.User(id: name.id ?? "", name: name.kind == .external ? last : "any user")
            principal = Principal(.user(user), in: other, accessKeyID: "", partition: partition)
            caller = .identity(arn: name.kind == .external ? arn : principal.arn, id: name.id)
        }
        let everything = try Policy(
            stored: #"{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#, for: .identity)
        let rights = CallerRights(
            caller: caller, policies: CallerPolicies(identity: PolicySet([everything])), tags: [:], arn: arn,
            basis: AccessBasis(account: otherID, revision: 0))
        return AnalyzedPrincipal(
            name: name, principal: principal, rights: rights, now: now, region: services.scope.region)
    }
}
