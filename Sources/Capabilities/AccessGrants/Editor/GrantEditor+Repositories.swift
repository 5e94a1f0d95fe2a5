internal import AWSClient
internal import CommandLine
package import IAM
internal import Identities

/// The provider and the role behind the grants to a repository.
extension GrantEditor {
    /// Returns nil unless the role exists, and is exactly what a grant to a repository creates.
    package func storedTrust(ofRole name: String) -> RepositoryTrust? {
        guard let role = identities.roleAndTrustPolicy(ofRole: name)?.role, role.identity.arn == arn("role/\(name)")
        else { return nil }
        return RepositoryTrust(
            roleName: role.identity.name, trustPolicy: role.trustPolicy, partition: identities.partition,
            account: identities.account)
    }

    /// Pins the repository's ID, but never unpins or changes it, which would widen the role's other grants.
    mutating func ensureRole(of trust: RepositoryTrust) throws {
        try ensureProvider(of: trust)
        let policy = trust.policy(partition: identities.partition, account: identities.account)
        let roleARN = arn("role/\(trust.roleName)")
        guard let stored = storedTrust(ofRole: trust.roleName) else {
            permissions.insert(GrantPermission(action: "iam:CreateRole", arn: roleARN))
            _ = try identities.createRole(trust.roleName, trustPolicy: policy, id: newRoleID, at: now)
            return
        }
        guard stored != trust else { return }
        try checkPin(of: trust)
        permissions.insert(GrantPermission(action: "iam:UpdateAssumeRolePolicy", arn: roleARN))
        try identities.updateTrustPolicy(policy, ofRole: trust.roleName)
    }

    package func checkPin(of trust: RepositoryTrust) throws {
        guard let id = storedTrust(ofRole: trust.roleName)?.repositoryID, id != trust.repositoryID else { return }
        throw CommandFailure("the repository is pinned; write 'repository-id: \(id)', or first remove all its grants")
    }

    /// Keeps a role that has other policies or a boundary. The provider stays, since other roles may trust it.
    mutating func deleteRoleIfUnused(of trust: RepositoryTrust) throws {
        let role = try identities.role(trust.roleName)
        guard role.permissionsBoundary == nil, (try? identities.deleteRole(trust.roleName)) != nil else { return }
        permissions.insert(GrantPermission(action: "iam:DeleteRole", arn: role.identity.arn))
    }

    package func hasProvider(of trust: RepositoryTrust) -> Bool {
        let audience = JobToken.audience(account: identities.account)
        return identities.openIDProvider(ofIssuer: trust.issuerURL)?.clientIDs.contains(audience) == true
    }

    private mutating func ensureProvider(of trust: RepositoryTrust) throws {
        let audience = JobToken.audience(account: identities.account)
        guard let provider = identities.openIDProvider(ofIssuer: trust.issuerURL) else {
            let created = try identities.createOpenIDProvider(trust.issuerURL, clientIDs: [audience], at: now)
            permissions.insert(GrantPermission(action: "iam:CreateOpenIDConnectProvider", arn: created.arn))
            return
        }
        guard !provider.clientIDs.contains(audience) else { return }
        permissions.insert(GrantPermission(action: "iam:AddClientIDToOpenIDConnectProvider", arn: provider.arn))
        try identities.addClientID(audience, toOpenIDProvider: provider.arn)
    }
}
