internal import AuditRecords
internal import Identities
internal import JSON
internal import SignIn
internal import State

/// Collects the grants that somebody gave or changed from audit records, since a grant does not store its author.
struct GivenGrants: Sendable {
    private enum Change: Hashable {
        case grant(AccessGrant.Grantee, right: String, pattern: String)
        /// The names are in lower case, since IAM ignores case.
        case policy(holderKind: String, holderName: String, policyName: String)
        case trustPolicy(roleName: String)
        /// Its record does not name the role, so it stands for this right of any of the platform's repositories.
        case repository(platform: String, policyName: String)
    }

    private var changes: [AccountID: Set<Change>] = [:]

    var count: Int { changes.values.reduce(0) { $0 + $1.count } }

    mutating func add(_ fields: AuditFields) {
        guard ["conclave", "iam"].contains(fields[.service]), !fields.values(.detail).contains("changed=false"),
            [AuditOutcome.ok.rawValue, AuditOutcome.unknown.rawValue].contains(fields[.outcome]),
            let account = fields[.account].flatMap({ AccountID($0) }), let text = fields[.parameters],
            let parameters = try? JSONReader.read(text.utf8.span.bytes),
            let change = Self.change(by: fields[.action], parameters)
        else { return }
        changes[account, default: []].insert(change)
    }

    private static func change(by action: String?, _ parameters: JSONValue) -> Change? {
        func policy(of kind: String) -> Change? {
            guard let holder = parameters["\(kind)Name"]?.text,
                let name = (parameters["policyName"] ?? parameters["policyArn"])?.text?.split(separator: "/").last
            else { return nil }
            return .policy(holderKind: kind, holderName: holder.lowercased(), policyName: name.lowercased())
        }
        switch action {
        case "PutAccessGrant":
            let team = parameters["team"]?.text.map(AccessGrant.Grantee.team)
            guard let grantee = team ?? parameters["person"]?.text.flatMap({ AccessGrant.Grantee(person: $0) }),
                let right = parameters["right"]?.text,
                let pattern = try? SecretPattern(parameters["pattern"]?.text ?? "*")
            else { return nil }
            return .grant(grantee, right: right, pattern: pattern.text)
        case "ApplyAccessGrant": return parameters["new"]?["item"].flatMap(appliedChange)
        case "PutRolePolicy", "AttachRolePolicy": return policy(of: "role")
        case "PutUserPolicy", "AttachUserPolicy": return policy(of: "user")
        case "PutGroupPolicy", "AttachGroupPolicy": return policy(of: "group")
        case "CreateRole", "UpdateAssumeRolePolicy":
            return parameters["roleName"]?.text.map { .trustPolicy(roleName: $0.lowercased()) }
        default: return nil
        }
    }

    private static func appliedChange(of grant: JSONValue) -> Change? {
        guard let kind = grant["kind"]?.text, let name = grant["name"]?.text,
            let right = grant["right"]?.text.flatMap(SecretGrant.Access.init),
            let pattern = try? SecretPattern(grant["pattern"]?.text ?? "")
        else { return nil }
        if let kind = AccessGrant.Grantee.Kind(rawValue: kind) {
            return .grant(.init(kind: kind, name: name), right: right.rawValue, pattern: pattern.text)
        }
        let policyName = SecretGrant(access: right, pattern: pattern, partition: "", account: "").policyName
            .lowercased()
        return PolicyHolder(kind: kind, name: name) == nil
            ? .repository(platform: kind, policyName: policyName)
            : .policy(holderKind: kind, holderName: name.lowercased(), policyName: policyName)
    }

    /// Returns those of the grants that are still in force.
    func remaining(at now: Timestamp, identities: (AccountID) throws -> AccountIdentities?) rethrows -> [PersonAccess
        .Grant]
    {
        var grants: [PersonAccess.Grant] = []
        for (account, changes) in changes {
            guard let identities = try identities(account) else { continue }
            grants += identities.allGrants.filter {
                changes.contains(.grant($0.grantee, right: $0.right.rawValue, pattern: $0.pattern))
                    && !$0.hasExpired(at: now.millisecondsSince1970 / 1_000)
            }.map { PersonAccess.Grant($0, in: account) }
            let policies =
                identities.policyGrants.map { source, right, pattern in
                    (source, right.rawValue, right == .admin ? nil : pattern)
                }
                + identities.grantRolePolicies.map { ($0.source, "policy", String?.none) }
            for (source, right, pattern) in policies {
                let change = Change.policy(
                    holderKind: source.holderKind, holderName: source.holderName.lowercased(),
                    policyName: source.policyName.lowercased())
                let repositoryChange = Change.repository(
                    platform: String(source.holderName.prefix { $0 != "-" }), policyName: source.policyName.lowercased()
                )
                guard changes.contains(change) || changes.contains(repositoryChange) else { continue }
                grants.append(
                    .init(
                        account: account.description, kind: source.holderKind, name: source.holderName, right: right,
                        pattern: pattern))
            }
            grants += PersonAccess.Grant.signInGrants(of: identities, in: account).filter {
                changes.contains(.trustPolicy(roleName: $0.role?.lowercased() ?? ""))
            }
        }
        return grants
    }
}
