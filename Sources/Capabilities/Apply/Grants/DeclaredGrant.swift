internal import Explain
internal import IAM
internal import Identities

/// One right on one pattern for one grantee. Its JSON is part of the API and of audit records. Flags are true or nil.
struct DeclaredGrant: DeclaredItem {
    enum Kind: String, CaseIterable, Codable {
        case team, person, role, user, group, github, gitlab

        var isForPeople: Bool { self == .team || self == .person }
        var isRepository: Bool { self == .github || self == .gitlab }
    }

    struct Approval: Codable, Equatable {
        var teams: [String]
        var people: [String]
        var maxSeconds: Int64
        var rotateAfter: Bool?
        var showNames: Bool?
    }

    var kind: Kind
    var name: String
    var right: SecretGrant.Access
    /// `*` for an administrator or an auditor.
    var pattern: String
    /// For people, the name of sign-in's issuer, which the node fills in. For a repository, a self-hosted issuer's URL.
    var issuer: String?
    var requireMfa: Bool?
    var approval: Approval?
    var branch: String?
    var environment: String?
    var repositoryId: String?

    var key: [UInt8] {
        let parts = [kind.rawValue, name, issuer ?? "", branch ?? "", environment ?? "", pattern, right.rawValue]
        // UTF-8 never has the byte 0xFF, so no name can imitate the separator.
        return parts.flatMap { Array($0.utf8) + [0, 0xFF] }
    }

    var label: String {
        let jobs = jobFields.map { "\($0.key) \($0.yaml)" }.joined(separator: ", ")
        return "\(kind.rawValue) \(name)\(jobs.isEmpty ? "" : " (\(jobs))"): \(right.rawValue)"
            + (right.takesPattern ? " \(pattern)" : "")
    }

    /// Whether this grant lacks an approval or a second factor that `old` requires.
    func dropsSafeguard(of old: DeclaredGrant) -> Bool {
        old.approval != nil && approval == nil || old.requireMfa == true && requireMfa != true
    }

    /// Nil unless the grantee is a repository.
    func repositoryTrust() throws -> RepositoryTrust? {
        guard kind.isRepository else { return nil }
        return try RepositoryTrust(
            kind == .github ? .github : .gitlab, repository: name, branch: branch, environment: environment,
            repositoryID: repositoryId, issuerURL: issuer)
    }
}

extension DeclaredGrant {
    init(_ grant: AccessGrant) {
        self.init(
            kind: grant.grantee.kind == .team ? .team : .person, name: grant.grantee.name, right: grant.right,
            pattern: grant.pattern, issuer: grant.issuer, requireMfa: grant.requiresSecondFactor ? true : nil)
        approval = grant.approval.map { terms in
            Approval(
                teams: terms.allApprovers.filter { $0.kind == .team }.map(\.name),
                people: terms.allApprovers.filter { $0.kind == .person }.map(\.name), maxSeconds: terms.maxSeconds,
                rotateAfter: terms.rotatesAfter ? true : nil, showNames: terms.showsNames ? true : nil)
        }
    }

    init(_ trust: RepositoryTrust, right: SecretGrant.Access, pattern: String) {
        self.init(
            kind: trust.platform == .github ? .github : .gitlab, name: trust.repository, right: right, pattern: pattern,
            issuer: trust.isSelfHosted ? trust.issuerURL : nil, branch: trust.branch, environment: trust.environment,
            repositoryId: trust.repositoryID)
    }
}
