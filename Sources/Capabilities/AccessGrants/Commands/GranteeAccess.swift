internal import API
internal import IAM
internal import Identities
internal import Policies
internal import SignIn
internal import State

/// Names everything that gives one grantee access to secrets, parameters or keys, for `conclave access revoke`.
///
/// Like ``OtherRights``, it examines only the text of Allow statements, and names policies without showing them.
struct GranteeAccess {
    let identities: AccountIdentities
    let store: StateStore
    let call: Call

    /// - Parameter kind: `team`, `person`, `role`, `user` or `group`.
    func sources(kind: String, name: String) throws -> [String] {
        if let holder = PolicyHolder(kind: kind, name: name) { return try sources(of: holder) }
        let grantee = kind == "team" ? .team(name) : AccessGrant.Grantee(person: name)
        return try grantee.map(sources) ?? []
    }

    private func sources(of holder: PolicyHolder) throws -> [String] {
        guard let identity = try? identities.identity(of: holder) else { return [] }
        let policies = try identities.policyDocuments(of: holder) + identities.groupPolicyDocuments(of: holder)
        let fromPolicies = policies.compactMap { source, document -> String? in
            if let grant = identities.parseGrant(source.policyName, document) {
                return "the grant of \(grant.access) on \(grant.pattern.text) to the \(source.holderKind) "
                    + source.holderName
            }
            return OtherRights.statementsGivingAccess(in: document).isEmpty ? nil : source.policyLabel
        }
        let allows = ResourceAllows(identities: identities, store: store)
        let named = try allows.resources(naming: identity)
        let sources =
            try fromPolicies + secretSources(named.secrets)
            + named.keys.map { "the policy or a KMS grant of the key \($0)" }
            + named.roles.map { "the trust policy of \($0)" }
        // A group makes no calls.
        if case .group = holder { return sources }
        let open = try allows.resourcesForEverybody()
        let suffix = ", if its statement for everybody applies"
        return try sources + secretSources(open.secrets.filter { !named.secrets.contains($0) }, suffix: suffix)
            + open.roles.filter { $0 != identity.arn && !named.roles.contains($0) }.map {
                "the trust policy of \($0)\(suffix)"
            }
    }

    private func secretSources(_ arns: [String], suffix: String = "") throws -> [String] {
        guard !arns.isEmpty else { return [] }
        let listAction = Action("secretsmanager:ListSecrets")
        guard try call.services.authorizer.check(.any, call).isAllowed(listAction) else {
            return ["the policies of secrets (\(arns.count)); to see their names, get \(listAction.name)"]
        }
        return arns.map { "the policy of the secret \($0)\(suffix)" }
    }

    private func sources(of grantee: AccessGrant.Grantee) throws -> [String] {
        var sources: [String] = []
        for grant in identities.allGrants where !grant.hasExpired(at: call.epochSeconds) {
            if grant.grantee.isSame(as: grantee) {
                sources.append(grant.label + (grant.approval == nil ? "" : ", on request"))
            }
            if grant.approval?.allApprovers.contains(where: grantee.isSame) == true {
                sources.append("approving requests under \(grant.label)")
            }
        }
        // Any of those admits to the role that all people share.
        if !sources.isEmpty {
            sources += try self.sources(of: .role(AccessGrant.roleName)).map {
                "\($0), through the role \(AccessGrant.roleName)"
            }
        }
        for (role, _) in identities.signInRoleNames.compactMap(identities.roleAndTrustPolicy)
        where role.signInGrants.contains(where: { admits(grantee, kind: $0.kind, name: $0.name) }) {
            sources.append("signing in to the role \(role.identity.name)")
        }
        return sources
    }

    /// Whether a grant of `conclave sign-in grant` names the grantee, or the domain of their address.
    private func admits(_ grantee: AccessGrant.Grantee, kind: String, name: String) -> Bool {
        switch kind {
        case "team": grantee.isSame(as: .team(name))
        case "person": grantee.isSame(as: .person(address: name))
        default: grantee.isAddress && grantee.name.hasSuffix("@" + name.lowercased())
        }
    }
}
