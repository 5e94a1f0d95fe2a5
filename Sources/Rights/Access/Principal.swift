/// Who signed a request, once the signature has been found right.
///
/// Immutable, and an object: it is handed on several times for each request, so a copy must cost one count of references. Whoever looks
/// access keys up makes it once for each key or session.
package final class Principal: Equatable, Sendable {
    /// A user of an account.
    package struct User: Hashable, Sendable {
        /// `AIDA...`; stays when the user gets another name or path.
        package var id: String
        package var name: String
        /// `/`, or names between slashes.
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
        /// Somebody with temporary credentials.
        indirect case session(Session)
        /// Somebody who signs nothing, and belongs to no account: the call itself says why it may be made.
        case anonymous
    }

    /// The account, 12 digits.
    package let account: String
    package let kind: Kind
    /// As GetCallerIdentity says it. Of a session in a role it has the role's name, but not its path.
    package let arn: String
    /// What policies know as `aws:userid`.
    package let userID: String
    /// The key that signed.
    package let accessKeyID: String

    // Every request asks for these, and ``session`` would copy all that a token says.

    /// Whose calls count together: the unique id of the user or role behind the caller.
    package let ownerID: String
    /// Whether ``ownerID`` is that of a role.
    package let isInRole: Bool
    /// See ``Session/runnerClaim``.
    package let runnerClaim: Session.RunnerClaim?

    /// - Parameter partition: That of the ARN.
    package init(_ kind: Kind, in account: String, accessKeyID: String, partition: String = "aws") {
        self.account = account
        self.kind = kind
        self.accessKeyID = accessKeyID
        func arn(_ service: String, _ resource: String) -> String { "arn:\(partition):\(service)::\(account):\(resource)" }
        switch kind {
        case .root: (self.arn, userID) = (arn("iam", "root"), account)
        case .user(let user): (self.arn, userID) = (arn("iam", "user\(user.path)\(user.name)"), user.id)
        case .session(let session):
            switch session.source {
            case .role(let id, let name): (self.arn, userID) = (arn("sts", "assumed-role/\(name)/\(session.name)"), "\(id):\(session.name)")
            case .root: (self.arn, userID) = (arn("iam", "root"), account)
            case .user(let user): (self.arn, userID) = (arn("iam", "user\(user.path)\(user.name)"), user.id)
            case .federatedUser: (self.arn, userID) = (arn("sts", "federated-user/\(session.name)"), "\(account):\(session.name)")
            }
        case .anonymous: (self.arn, userID) = ("anonymous", "anonymous")
        }
        let session: Session? = if case .session(let session) = kind { session } else { nil }
        runnerClaim = session?.runnerClaim
        switch session?.source {
        case .role(let id, _): (ownerID, isInRole) = (id, true)
        // A user chooses the names of those whom it vouches for, as many as it likes. Those of the root have no id but their name.
        case .federatedUser(of: let user?): (ownerID, isInRole) = (user.id, false)
        default: (ownerID, isInRole) = (userID, false)
        }
    }

    /// The root of `account`.
    package convenience init(rootOf account: String, accessKeyID: String, partition: String = "aws") {
        self.init(.root, in: account, accessKeyID: accessKeyID, partition: partition)
    }

    /// Nobody in particular: all strangers are one.
    package static let anonymous = Principal(.anonymous, in: "000000000000", accessKeyID: "")

    /// Whether the root has signed with a long-term key, and not in a session.
    package var hasRootKey: Bool { if case .root = kind { true } else { false } }

    /// What the caller's session token says; nil for a key that needs none.
    package var session: Session? {
        if case .session(let session) = kind { session } else { nil }
    }

    /// The long-term key behind the call: its own, or that with which the caller's session was opened.
    package var longTermKey: Session.LongTermKey? {
        switch kind {
        case .root, .user: Session.LongTermKey(id: accessKeyID, account: account)
        case .session(let session): session.key
        case .anonymous: nil
        }
    }

    package static func == (a: Principal, b: Principal) -> Bool {
        a === b || (a.accessKeyID == b.accessKeyID && a.account == b.account && a.arn == b.arn && a.userID == b.userID && a.kind == b.kind)
    }
}
