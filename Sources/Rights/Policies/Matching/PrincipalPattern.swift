internal import Encodings

/// How specifically a policy's principal matches a caller, from least to most specific (iam.md section 2.6). The
/// decision depends on this.
package enum PrincipalMatch: Comparable, Sendable {
    /// Matches the caller's account, whose own policies must pass the grant on.
    case account
    /// Matches the role or user that the caller's session belongs to.
    case sessionIssuer
    /// Matches everyone.
    case everyone
    /// Matches this exact caller.
    case caller
}

/// One entry of `Principal` or `NotPrincipal`.
enum PrincipalPattern: Hashable, Sendable {
    case everyone
    /// A 12-digit account ID, written either alone or as the ARN of the account's root.
    case account(String)
    /// A user, a role or a session.
    case identity(IdentityARN)
    /// The unique ID of a user or role. Stored policies use it instead of the ARN, so that a grant ends when its
    /// grantee is deleted.
    case id(String)
    case service(String)
    /// An identity provider, by its ARN or by its issuer's name.
    case federated(String)
    /// A principal that cannot call this server, such as an S3 `CanonicalUser`.
    case unsupported

    func match(_ caller: Caller) -> PrincipalMatch? {
        switch self {
        case .everyone: .everyone
        case .account(let account): account.isSame(as: caller.account) ? .account : nil
        case .identity(let identity): identity.match(caller)
        case .id(let id):
            caller.identityID.map(id.isSame) == true ? (caller.kind == .identity ? .caller : .sessionIssuer) : nil
        case .service(let name): caller.kind == .service && name.isSame(as: caller.arn) ? .caller : nil
        case .federated(let name):
            caller.kind == .webIdentity && Issuer.isProvider(caller.arn, namedBy: name) ? .caller : nil
        case .unsupported: nil
        }
    }
}

extension PrincipalPattern {
    /// Parses a principal listed under `AWS`. Fails unless it is `*`, an account, a user, a role or a session.
    /// Wildcards inside an ARN are not supported.
    init?(aws text: String) {
        if text == "*" {
            self = .everyone
            return
        }
        if text.utf8.isAccountID {
            self = .account(text)
            return
        }
        guard let identity = IdentityARN(text) else { return nil }
        self = identity.isRoot ? .account(identity.account) : .identity(identity)
    }
}

/// The parsed ARN of a user, a role or a session.
struct IdentityARN: Hashable, Sendable {
    let text: String
    let account: String
    private let partition: String
    /// The role's name without its path, since session ARNs omit the path. Nil unless this is a role.
    private let roleName: String?
    fileprivate let isRoot: Bool

    fileprivate init?(_ text: String) {
        guard let arn = ARN(text), arn.partition.hasPrefix("aws"), arn.region.isEmpty, arn.account.utf8.isAccountID,
            !arn.resource.utf8.contains(where: "*?".utf8.contains)
        else { return nil }
        let path = arn.resourcePath
        isRoot = arn.service == "iam" && arn.resource == "root"
        let hasName = path.count > 1 && path.last?.isEmpty == false
        switch (arn.service, path[0]) {
        case ("iam", "user"), ("iam", "role"), ("sts", "assumed-role"), ("sts", "federated-user"):
            guard hasName else { return nil }
        default: guard isRoot else { return nil }
        }
        self.text = text
        account = arn.account
        partition = arn.partition
        roleName = path[0] == "role" ? path.last : nil
    }

    fileprivate func match(_ caller: Caller) -> PrincipalMatch? {
        if text.isSame(as: caller.arn) { return .caller }
        switch caller.kind {
        case .roleSession:
            guard let roleName, account.isSame(as: caller.account), partition.isSame(as: caller.partition) else {
                return nil
            }
            return roleName.isSameIgnoringCase(as: caller.sessionIssuer) ? .sessionIssuer : nil
        case .federatedUser: return text.isSame(as: caller.sessionIssuer) ? .sessionIssuer : nil
        case .root, .identity, .service, .webIdentity, .anonymous: return nil
        }
    }
}

extension Collection<UInt8> {
    /// Whether this is a 12-digit account ID.
    fileprivate var isAccountID: Bool { count == 12 && allSatisfy(PolicyASCII.isDigit) }
}
