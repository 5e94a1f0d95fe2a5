internal import CommandLine
package import API
package import Access
internal import Encodings
package import Identities
internal import Operator
package import State

/// The principal of an access query. Fields that only a real request has are nil.
package struct QueriedCaller: RequestOrigin {
    /// The session name to use when the query names only a role.
    package static let placeholderSessionName = "any-session"

    package private(set) var principal: Principal
    /// The signed-in person, if the caller is a session from a sign-in.
    package private(set) var person: SignedInPerson?
    package private(set) var grants: PersonGrants?
    package let now: Timestamp
    package let region: String
    package var failover: FailoverContext?
    package let sourceAddress: String? = nil
    package let userAgent: String? = nil
    package let referer: String? = nil
    package let account: IdentityCache.Account
    /// How sentences refer to the caller, such as `the user ci`. A session is named after its role, which holds the
    /// policies.
    package let displayName: String
    /// Where each of the caller's policies is attached.
    package private(set) var policySources: [PolicySource]

    /// - Parameter text: The ARN of a user, a role, a role session or an account's root; or a ``PrincipalName`` that
    ///   identifies exactly one of them.
    /// - Parameter onlyAccount: The account in which to look up a name; nil for all.
    /// - Throws: ``CommandFailure``, or a storage error if the state cannot be read.
    package init(_ text: String, _ services: Services, in onlyAccount: AccountID? = nil) throws {
        let arn = try text.contains(":") ? text : Self.arn(ofName: text, services, in: onlyAccount) ?? text
        let scope = services.scope
        let invalidPrincipal = CommandFailure(
            "'\(arn)' is not a principal: give the ARN of a user, a role, a session in a role or the root of an account, such as "
                + "arn:\(scope.partition):iam::123456789012:user/NAME, or the name of a person who is signed in")
        guard let parsed = ARN(arn), parsed.partition == scope.partition, parsed.region.isEmpty,
            let id = AccountID(parsed.account)
        else { throw invalidPrincipal }
        guard let account = try services.identities.account(id) else { throw CommandFailure.noAccount(id) }
        let path = parsed.resourcePath
        let now = services.now()
        let (kind, identityID): (Principal.Kind, String?)
        switch (parsed.service, path[0], path.count) {
        case ("iam", "root", 1):
            kind = .root
            identityID = nil
            displayName = "the root of the account \(id)"
        case ("iam", "user", 2...):
            let user = try Self.findIdentity("user", path[path.count - 1], arn, in: id) {
                name throws(IdentityFailure) in
                try account.identities.user(.name(name)).identity
            }
            kind = .user(Principal.User(id: user.id, name: user.name, path: user.path))
            identityID = user.id
            displayName = "the user \(user.name)"
        case ("iam", "role", 2...):
            let role = try Self.findIdentity("role", path[path.count - 1], arn, in: id) {
                name throws(IdentityFailure) in
                try account.identities.role(name).identity
            }
            kind = Self.session(Self.placeholderSessionName, in: role, at: now)
            identityID = role.id
            displayName = "the role \(role.name)"
        case ("sts", "assumed-role", 3):
            let role = try Self.findIdentity("role", path[1], nil, in: id) { name throws(IdentityFailure) in
                try account.identities.role(name).identity
            }
            kind = Self.session(path[2], in: role, at: now)
            identityID = role.id
            displayName = "the role \(role.name)"
        default: throw invalidPrincipal
        }
        principal = Principal(kind, in: id.description, accessKeyID: "", partition: scope.partition)
        self.now = now
        self.account = account
        region = scope.region
        policySources = identityID.map(account.identities.policySources) ?? []
    }

    /// Represents the caller of a real call, in order to evaluate another call for it.
    package init(of call: Call, in account: IdentityCache.Account) {
        principal = call.principal
        now = call.now
        region = call.region
        failover = call.failover
        self.account = account
        displayName = call.principal.arn
        policySources = []
    }

    /// Returns a copy of this role session that belongs to the given signed-in person.
    ///
    /// - Parameter identity: Nil for a session that the person got through AssumeRole.
    package func signedIn(
        as person: SignedInPerson, _ signIn: Session.SignIn, _ identity: Session.WebIdentity?, partition: String
    ) -> QueriedCaller {
        guard var session = principal.session else { return self }
        session.signIn = signIn
        session.sourceIdentity = signIn.personName
        session.webIdentity = identity
        var caller = self
        caller.principal = Principal(.session(session), in: principal.account, accessKeyID: "", partition: partition)
        caller.person = person
        return caller
    }

    /// Returns a copy of this role session that has a person's grants.
    package func withGrants(_ grants: PersonGrants?) -> QueriedCaller {
        var caller = self
        caller.grants = grants
        caller.policySources += grants?.active.map(\.source) ?? []
        return caller
    }

    /// - Returns: Nil if no account has a user or a role of that name.
    package static func arn(ofName name: String, _ services: Services, in onlyAccount: AccountID?) throws -> String? {
        var arns: [String] = []
        let partition = services.scope.partition
        for id in try onlyAccount.map({ [$0] }) ?? services.identities.accountIDs() {
            guard let identities = try services.identities.account(id)?.identities else { continue }
            func user(_ name: String) -> String? { (try? identities.user(.name(name)))?.identity.arn }
            func role(_ name: String) -> Identity? { (try? identities.role(name))?.identity }
            let candidateARNs: [String?] =
                switch PrincipalName(name) {
                case .arn(let arn): [arn]
                case .root: ["arn:\(partition):iam::\(id):root", user(name), role(name)?.arn]
                case .user(let name): [user(name)]
                case .role(let name): [role(name)?.arn]
                case .session(let name, let session):
                    [role(name).map { "arn:\(partition):sts::\(id):assumed-role/\($0.name)/\(session)" }]
                case .any(let name): [user(name), role(name)?.arn]
                }
            arns += candidateARNs.compactMap { $0 }
        }
        guard arns.count <= 1 else {
            throw CommandFailure(
                "\(arns.count) callers have the name '\(name)': give an ARN, such as \(arns[0]) or \(arns[1])")
        }
        return arns.first
    }

    private static func session(_ name: String, in role: Identity, at now: Timestamp) -> Principal.Kind {
        let nowSeconds = now.millisecondsSince1970 / 1_000
        let expiresAt = nowSeconds + Int64(AccountIdentities.maxSessionDurationDefault)
        return .session(
            Session(.role(id: role.id, name: role.name), name: name, issuedAt: nowSeconds, expiresAt: expiresAt))
    }

    /// - Parameter arn: The ARN that the identity must have, including its path; nil if it was named without a path.
    private static func findIdentity(
        _ kind: String, _ name: String, _ arn: String?, in account: AccountID,
        _ lookup: (String) throws(IdentityFailure) -> Identity
    ) throws(CommandFailure) -> Identity {
        let identity: Identity
        do throws(IdentityFailure) { identity = try lookup(name) } catch {
            throw CommandFailure(
                "the account \(account) has no \(kind) '\(name)'; 'conclave with aws iam list-\(kind)s' shows those that there are"
            )
        }
        if let arn, arn != identity.arn {
            throw CommandFailure("there is no \(arn); the \(kind) \(identity.name) is \(identity.arn)")
        }
        return identity
    }
}
