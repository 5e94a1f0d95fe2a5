internal import Operator

/// One page of the answer to ``ListSecretAccess``: who can read or change a secret.
struct SecretAccess: Codable, Sendable, PagedAnswer {
    enum Kind: String, Codable, Sendable {
        case root, user, role
        /// People who sign in, and have a grant. Never sent as a `type`; see ``Entry/grantee``.
        case team, person
        /// A session that a policy names by its own ARN.
        case session
        /// Another account, which can delegate the permission to its own users and roles.
        case account
        /// A user, role or session of another account that a policy names.
        case external
        /// `"Principal": "*"`.
        case `public`
        /// Services and identity providers can only assume roles.
        case service, provider
    }

    enum Access: String, Codable, Sendable { case read, change }

    enum Certainty: String, Codable, Sendable { case yes, conditional, no }

    struct Statement: Codable, Hashable, Sendable {
        /// A readable description of the statement's location.
        let place: String
        /// The policy's ARN, if it is a managed policy.
        var policyArn: String?
        var sid: String?
    }

    /// Actions that the same statements allow under the same conditions.
    struct Grant: Codable, Sendable {
        let access: Access
        var actions: [String]
        /// Empty for the root of the secret's account, which needs no statement.
        let statements: [Statement]
        /// Conditions that must all hold.
        let onlyIf: [String]
    }

    /// A principal that may assume a role.
    struct TrustedPrincipal: Codable, Hashable, Sendable {
        let principal: String
        let type: Kind
        let onlyIf: [String]
    }

    struct Entry: Codable, Sendable {
        /// An ARN, `*`, or the name of a team or a person.
        let principal: String
        let type: Kind
        let read: Certainty
        let change: Certainty
        let grants: [Grant]
        /// For a role in the secret's account: who may assume it.
        var assumedBy: [TrustedPrincipal]?
        /// Whether `assumedBy` may be incomplete.
        var assumedByIsTruncated: Bool?
        /// `team` or `person` for people with a grant. Their `type` is `session`.
        var grantee: String?
    }

    /// The ARN of the secret or parameter, or the pattern of a folder.
    let secret: String
    var principals: [Entry] = []
    /// Additional remarks about the answer, as sentences.
    var notes: [String] = []
    /// Set, in place of ``principals``, if the query asks about a folder.
    var folder: FolderAccess?
    var nextToken: String?
}

extension SecretAccess.Entry {
    init(_ name: AnalyzedPrincipal.Name, grants: [SecretAccess.Grant]) {
        func certainty(of access: SecretAccess.Access) -> SecretAccess.Certainty {
            let matchingGrants = grants.filter { $0.access == access }
            return matchingGrants.isEmpty ? .no : matchingGrants.contains(where: \.onlyIf.isEmpty) ? .yes : .conditional
        }
        let isGrantee = name.kind == .team || name.kind == .person
        self.init(
            principal: name.text, type: isGrantee ? .session : name.kind, read: certainty(of: .read),
            change: certainty(of: .change), grants: grants, grantee: isGrantee ? name.kind.rawValue : nil)
    }
}
