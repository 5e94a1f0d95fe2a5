/// The signer of a request whose signature has been verified.
///
/// An immutable class, since it is passed on several times per request and a copy must cost only one retain. The access
/// key lookup creates it once per key or session.
package final class Principal: Equatable, Sendable {
    /// A user of an account.
    package struct User: Hashable, Sendable {
        /// The unique ID (`AIDA...`), which survives changes of name or path.
        package var id: String
        package var name: String
        /// Either `/`, or segments between slashes.
        package var path: String

        package init(id: String, name: String, path: String = "/") {
            self.id = id
            self.name = name
            self.path = path
        }
    }

    package enum Kind: Hashable, Sendable {
        /// The root of the account.
        case root
        case user(User)
        /// A caller with temporary credentials.
        indirect case session(Session)
        /// The sender of an unsigned request, who belongs to no account. The call itself carries its authorization.
        case anonymous
    }

    /// The capacity of each cache that has an entry per access key or session. It exceeds the default of
    /// `connections-max`, so that every client can have a session of its own.
    package static let cachedCountMax = 16_384

    /// The 12-digit account ID.
    package let account: String
    package let kind: Kind
    /// The ARN as GetCallerIdentity reports it. For a role session it includes the role's name but not its path.
    package let arn: String
    /// The value of `aws:userid` in policies.
    package let userID: String
    /// The key that signed the request.
    package let accessKeyID: String

    // The next four properties are stored rather than computed, because every request reads them and going through
    // ``session`` would copy the whole token's contents.

    /// The unique ID of the user or role behind the caller. Calls with the same owner are counted together.
    package let ownerID: String
    /// Whether ``ownerID`` identifies a role.
    package let isRoleSession: Bool
    /// Whether the session comes from a person's sign-in. Unlike ``session``, it copies nothing.
    package let isSignedIn: Bool
    package let hasSessionPolicies: Bool
    /// For a rotation function's session, the runner's lease on the invocation. The session ends with that lease.
    package let runnerClaim: Session.RunnerClaim?

    /// - Parameter partition: The partition to use in the ARN.
    package init(_ kind: Kind, in account: String, accessKeyID: String, partition: String = "aws") {
        self.account = account
        self.kind = kind
        self.accessKeyID = accessKeyID
        func arn(_ service: String, _ resource: String) -> String {
            "arn:\(partition):\(service)::\(account):\(resource)"
        }
        switch kind {
        case .root:
            self.arn = arn("iam", "root")
            userID = account
        case .user(let user):
            self.arn = arn("iam", "user\(user.path)\(user.name)")
            userID = user.id
        case .session(let session):
            switch session.source {
            case .role(let id, let name):
                self.arn = arn("sts", "assumed-role/\(name)/\(session.name)")
                userID = "\(id):\(session.name)"
            case .root:
                self.arn = arn("iam", "root")
                userID = account
            case .user(let user):
                self.arn = arn("iam", "user\(user.path)\(user.name)")
                userID = user.id
            case .federatedUser:
                self.arn = arn("sts", "federated-user/\(session.name)")
                userID = "\(account):\(session.name)"
            }
        case .anonymous:
            self.arn = "anonymous"
            userID = "anonymous"
        }
        let session: Session? = if case .session(let session) = kind { session } else { nil }
        runnerClaim = session?.runnerClaim
        isSignedIn = session?.signIn != nil
        hasSessionPolicies = session.map { $0.policy != nil || !$0.managedPolicyARNs.isEmpty } ?? false
        switch session?.source {
        case .role(let id, _):
            ownerID = id
            isRoleSession = true
        // A user can create any number of federated names, so they all count as that user. The root's federated users
        // have no ID but their name.
        case .federatedUser(of: let user?):
            ownerID = user.id
            isRoleSession = false
        default:
            ownerID = userID
            isRoleSession = false
        }
    }

    /// The root of `account`.
    package convenience init(rootOf account: String, accessKeyID: String, partition: String = "aws") {
        self.init(.root, in: account, accessKeyID: accessKeyID, partition: partition)
    }

    /// The single principal shared by all unauthenticated requests.
    package static let anonymous = Principal(.anonymous, in: "000000000000", accessKeyID: "")

    /// Whether the root signed with a long-term key rather than a session.
    package var isSignedWithRootKey: Bool { if case .root = kind { true } else { false } }

    /// The session from the caller's token; nil for a key that needs no token.
    package var session: Session? {
        if case .session(let session) = kind { session } else { nil }
    }

    /// The long-term key behind the call: the signing key itself, or the key that opened the caller's session.
    package var longTermKey: Session.LongTermKey? {
        switch kind {
        case .root, .user: Session.LongTermKey(id: accessKeyID, account: account)
        case .session(let session): session.longTermKey
        case .anonymous: nil
        }
    }

    package static func == (a: Principal, b: Principal) -> Bool {
        a === b
            || (a.accessKeyID == b.accessKeyID && a.account == b.account && a.arn == b.arn && a.userID == b.userID
                && a.kind == b.kind)
    }
}
