internal import Encodings

/// The principal of a request, as policies see it (iam.md section 2.6). Created once per key or session.
package struct Caller: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case root
        /// A user, or in a simulation a role itself.
        case identity
        /// A session of an assumed role.
        case roleSession
        /// A session with a subset of a user's permissions (GetFederationToken).
        case federatedUser
        /// An AWS service principal.
        case service
        /// A subject authenticated by an identity provider.
        case webIdentity
        case anonymous
    }

    package let kind: Kind
    /// The ARN as GetCallerIdentity reports it. For a service this is its name, and for a web identity the provider's
    /// ARN.
    package let arn: String
    /// The 12-digit account ID; empty for callers that belong to no account.
    package let account: String
    let partition: String
    /// The unique ID of the user or role behind the request, which stored policies use instead of an ARN.
    package let identityID: String?
    /// For a role session, the role's name; for a federated user, the issuing user's ARN.
    let sessionIssuer: String

    private init(_ kind: Kind, _ arn: String, id: String? = nil, sessionIssuer: String = "") {
        let parsed = kind == .service || kind == .webIdentity ? nil : ARN(arn)
        self.kind = kind
        self.arn = arn
        account = parsed?.account ?? ""
        partition = parsed?.partition ?? ""
        identityID = id
        self.sessionIssuer = sessionIssuer
    }

    package static let anonymous = Caller(.anonymous, "")

    package static func root(of account: String, partition: String = "aws") -> Caller {
        Caller(.root, "arn:\(partition):iam::\(account):root")
    }

    /// - Parameter arn: The ARN of a user, or in a simulation of a role.
    /// - Parameter id: The unique ID: `AIDA...` or `AROA...`.
    package static func identity(arn: String, id: String?) -> Caller { Caller(.identity, arn, id: id) }

    /// - Parameter arn: The session's ARN: `arn:aws:sts::<account>:assumed-role/<role>/<session>`.
    /// - Parameter roleID: The role's unique ID (`AROA...`), without the session name.
    package static func roleSession(arn: String, roleID: String?) -> Caller {
        let path = arn.split(separator: "/", omittingEmptySubsequences: false)
        return Caller(.roleSession, arn, id: roleID, sessionIssuer: path.count > 1 ? String(path[1]) : "")
    }

    /// - Parameter arn: The session's ARN: `arn:aws:sts::<account>:federated-user/<name>`.
    /// - Parameter userARN: The ARN of the user who requested the session.
    /// - Parameter userID: That user's unique ID (`AIDA...`).
    package static func federatedUser(arn: String, userARN: String, userID: String?) -> Caller {
        Caller(.federatedUser, arn, id: userID, sessionIssuer: userARN)
    }

    /// - Parameter name: Such as `secretsmanager.amazonaws.com`.
    package static func service(_ name: String) -> Caller { Caller(.service, name) }

    package static func webIdentity(provider arn: String) -> Caller { Caller(.webIdentity, arn) }
}
