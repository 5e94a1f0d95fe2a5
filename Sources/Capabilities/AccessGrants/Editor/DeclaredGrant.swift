internal import CommandLine
internal import Encodings
package import IAM
package import Identities

/// One right on one pattern for one grantee. Its JSON is part of the API and of audit records. Flags are true or nil.
package struct DeclaredGrant: DeclaredItem {
    package enum Kind: String, CaseIterable, Codable {
        case team, person, role, user, group, github, gitlab

        package var isForPeople: Bool { self == .team || self == .person }
        package var isRepository: Bool { self == .github || self == .gitlab }
    }

    package struct Approval: Codable, Equatable {
        package var teams: [String]
        package var people: [String]
        package var maxSeconds: Int64
        package var rotateAfter: Bool?
        package var showNames: Bool?

        package init(
            teams: [String], people: [String], maxSeconds: Int64, rotateAfter: Bool? = nil, showNames: Bool? = nil
        ) {
            self.teams = teams
            self.people = people
            self.maxSeconds = maxSeconds
            self.rotateAfter = rotateAfter
            self.showNames = showNames
        }
    }

    package var kind: Kind
    package var name: String
    package var right: SecretGrant.Access
    /// `*` for an administrator or an auditor.
    package var pattern: String
    /// For people, the name of sign-in's issuer, which the node fills in. For a repository, a self-hosted issuer's URL.
    package var issuer: String?
    package var requireMfa: Bool?
    package var approval: Approval?
    package var branch: String?
    package var environment: String?
    package var repositoryId: String?

    package init(
        kind: Kind, name: String, right: SecretGrant.Access, pattern: String, issuer: String? = nil,
        requireMfa: Bool? = nil, approval: Approval? = nil, branch: String? = nil, environment: String? = nil,
        repositoryId: String? = nil
    ) {
        self.kind = kind
        self.name = name
        self.right = right
        self.pattern = pattern
        self.issuer = issuer
        self.requireMfa = requireMfa
        self.approval = approval
        self.branch = branch
        self.environment = environment
        self.repositoryId = repositoryId
    }

    package var key: [UInt8] {
        let parts = [kind.rawValue, name, issuer ?? "", branch ?? "", environment ?? "", pattern, right.rawValue]
        // UTF-8 never has the byte 0xFF, so no name can imitate the separator.
        return parts.flatMap { Array($0.utf8) + [0, 0xFF] }
    }

    package var label: String {
        let jobs = jobFields.map { "\($0.key) \($0.yaml)" }.joined(separator: ", ")
        return "\(kind.rawValue) \(name)\(jobs.isEmpty ? "" : " (\(jobs))"): \(right.rawValue)"
            + (right.takesPattern ? " \(pattern)" : "")
    }

    /// The fields that select a repository's jobs.
    package var jobFields: [Field] {
        [Field("issuer", kind.isRepository ? issuer : nil), Field("branch", branch), Field("environment", environment)]
            .compactMap { $0 }
    }

    package var terms: [Field] {
        [
            Field("repository-id", repositoryId), Field("require-mfa", flag: requireMfa),
            Field("approvers", list: approval?.teams ?? []), Field("approver-person", list: approval?.people ?? []),
            Field("max-duration", approval.map { DurationText.text($0.maxSeconds) }),
            Field("rotate-after", flag: approval?.rotateAfter), Field("show-names", flag: approval?.showNames),
        ].compactMap { $0 }
    }

    /// Whether this grant lacks an approval or a second factor that `old` requires.
    package func dropsSafeguard(of old: DeclaredGrant) -> Bool {
        old.approval != nil && approval == nil || old.requireMfa == true && requireMfa != true
    }

    /// Nil unless the grantee is a repository.
    package func repositoryTrust() throws -> RepositoryTrust? {
        guard kind.isRepository else { return nil }
        return try RepositoryTrust(
            kind == .github ? .github : .gitlab, repository: name, branch: branch, environment: environment,
            repositoryID: repositoryId, issuerURL: issuer)
    }
}

extension DeclaredGrant {
    package init(_ grant: AccessGrant) {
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

    package init(_ trust: RepositoryTrust, right: SecretGrant.Access, pattern: String) {
        self.init(
            kind: trust.platform == .github ? .github : .gitlab, name: trust.repository, right: right, pattern: pattern,
            issuer: trust.isSelfHosted ? trust.issuerURL : nil, branch: trust.branch, environment: trust.environment,
            repositoryId: trust.repositoryID)
    }
}
