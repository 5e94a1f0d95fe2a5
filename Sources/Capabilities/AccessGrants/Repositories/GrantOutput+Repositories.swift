internal import API
internal import AWSClient
internal import AccessRequests
internal import CommandLine
internal import IAM
internal import Identities
internal import Providers
internal import State

extension GrantOutput {
    /// Describes a grant to a repository's role. Returns nil for any other role, and for a right that only IAM gives.
    init?(repositoryRole name: String, right: SecretGrant.Access, in identities: AccountIdentities, _ call: Call) throws
    {
        guard right != .admin, let role = identities.roleAndTrustPolicy(ofRole: name)?.role,
            let trust = RepositoryTrust(
                roleName: name, trustPolicy: role.trustPolicy, partition: call.services.scope.partition,
                account: identities.account)
        else { return nil }
        self.init(kind: RepositoryTrust.kind, name: trust.repository, right: right.rawValue)
        self.role = name
        issuer = trust.issuer
        jobs = (trust.platform.rawValue, trust.branch, trust.environment, trust.repositoryID)
        warnings = trust.warnings
        let audience = JobToken.audience(account: identities.account)
        guard let provider = identities.openIDProvider(ofIssuer: trust.issuerURL), provider.clientIDs.contains(audience)
        else {
            warnings.append(
                "jobs are refused, since no provider \(trust.issuer) has the audience \(audience). Grant again.")
            return
        }
        if provider.keySet == nil, try !call.services.state.component(IdentityProviders.self).allows(trust.issuerURL) {
            warnings.append("jobs are refused until their issuer is allowed. \(trust.allowAdvice)")
        }
    }
}

extension RepositoryTrust {
    var allowAdvice: String {
        "On a node of each region, an operator runs: conclave operator provider allow \(issuerURL.asShellWord)"
    }
}
