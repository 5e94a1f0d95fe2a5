internal import AccessGrants
internal import AccessRequests
internal import CommandLine
internal import Identities

/// Reads and writes the entries of `grants`, whose keys are the flags of `conclave access grant`.
extension DeclaredGrant {
    private static let approvalKeys = ["max-duration", "rotate-after", "show-names"]
    private static let peopleKeys = ["admin", "audit", "require-mfa", "approvers", "approver-person"] + approvalKeys
    private static let repositoryKeys = ["branch", "environment", "repository-id", "issuer"]
    static let keys = [Kind.allCases.map(\.rawValue), ["read", "write"], peopleKeys, repositoryKeys].flatMap { $0 }

    /// Returns one grant for each pattern of the entry.
    static func all(in entry: MappingReader) throws -> [DeclaredGrant] {
        let kinds = Kind.allCases.filter { entry.has($0.rawValue) }
        guard kinds.count == 1, let kind = kinds.first else {
            throw entry.failure("a grant needs exactly one of \(Kind.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        if !kind.isForPeople { try entry.refuse(peopleKeys, because: "is only for a team or a person") }
        if !kind.isRepository { try entry.refuse(repositoryKeys, because: "is only for github and gitlab") }
        var grant = DeclaredGrant(kind: kind, name: try entry.requiredText(kind.rawValue), right: .admin, pattern: "*")
        grant.requireMfa = try entry.flag("require-mfa") ? true : nil
        grant.approval = try approval(in: entry)
        grant.issuer = try entry.text("issuer")
        grant.branch = try entry.text("branch")
        grant.environment = try entry.text("environment")
        grant.repositoryId = try entry.text("repository-id")

        var grants = try entry.flag("admin") ? [grant] : []
        grant.right = .audit
        if try entry.flag("audit") { grants.append(grant) }
        for right in [SecretGrant.Access.read, .write] {
            grant.right = right
            for text in try entry.texts(right.rawValue, countMax: Quota.grants.max) {
                do { grant.pattern = try SecretPattern(NameSelection(text).patternText).text } catch {
                    throw entry.failure("a pattern of '\(right)' \(error.reason)", at: right.rawValue)
                }
                grants.append(grant)
            }
        }
        guard !grants.isEmpty else {
            throw entry.failure("a grant needs 'read', 'write', 'audit: true' or 'admin: true'")
        }
        return grants
    }

    private static func approval(in entry: MappingReader) throws -> Approval? {
        let teams = try entry.texts("approvers", countMax: GrantShapes.approverCountMax)
        let people = try entry.texts("approver-person", countMax: GrantShapes.approverCountMax)
        guard !(teams + people).isEmpty else {
            try entry.refuse(approvalKeys, because: "needs 'approvers' or 'approver-person'")
            return nil
        }
        return Approval(
            teams: teams, people: people,
            maxSeconds: try entry.seconds("max-duration", max: GrantShapes.approvalSecondsMax)
                ?? GrantShapes.approvalSecondsDefault,
            rotateAfter: try entry.flag("rotate-after") ? true : nil,
            showNames: try entry.flag("show-names") ? true : nil)
    }

    /// The right comes last, so that a file that is cut between lines has no grant without its terms.
    var fields: [Field] {
        let grantee = [Field(kind.rawValue, name)].compactMap { $0 }
        let scope = [right.takesPattern ? Field(right.rawValue, pattern) : Field(right.rawValue, flag: true)].compactMap
        { $0 }
        return grantee + jobFields + terms + scope
    }
}
