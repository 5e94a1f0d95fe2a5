internal import API
internal import KMS
internal import LMDB
internal import Policies
internal import Secrets
internal import State

/// Guards the calls that take a replica out of its standby rule, after which the primary's refusals no longer apply.
extension Call {
    /// Requires that the caller can read every version of a rule's replica.
    func authorizeDetaching(_ record: SecretRecord, from primaryRegion: String) throws(APIError) {
        var hasUnusableKey = false
        for permission in try ReplicationKeyPermission.decrypting(record, services) {
            let keys = try services.primaryKeys(matching: permission.key, in: primaryRegion, named: record.kmsKeyID)
            try requireKeyAccessViaSecret(
                [permission.action], permission.key, secret: permission.secret, version: permission.version,
                primaryKeys: keys)
            if keys?.areUnusable == true { hasUnusableKey = true }
        }
        for selector in record.versionSelectors { try requireReadAccess(selector) }
        if hasUnusableKey, try store.runQuery({ try $0.replicas.region(primaryRegion) }) != nil {
            throw RegionFailure.valuesWithheld.apiError
        }
    }

    /// Requires read access to a primary whose rule's replicas in `regions` become ordinary replicas, if the caller
    /// could read or detach those. A deployment role that can read in neither region therefore needs none.
    func authorizeConverting(_ record: SecretRecord, in regions: [String]) throws(APIError) {
        let replicas = record.replication?.replicas.filter { $0.isRuleReplica && regions.contains($0.region) } ?? []
        guard !replicas.isEmpty else { return }
        let permissions = try services.authorizer.permissions(of: self)
        let secret = services.identities.attributes(
            of: try store.runQuery { store in
                try store.environment.read { txn in try store.secrets.accessAttributes(of: record, in: txn) }
            })
        // The caller may come back with another session policy, or under other conditions.
        let policies = CallerPolicies(
            identity: permissions.policies.identity, permissionsBoundary: permissions.policies.permissionsBoundary,
            session: nil)
        let mayGainAccess = replicas.contains { replica in
            func access(_ action: Action, _ policy: Policy?) -> ConditionalAccess {
                let name = secret.name.inRegion(replica.region)
                return policies.conditionalAccess(
                    of: AccessRequest(caller: permissions.caller, action: action, resource: name),
                    resourcePolicy: policy, isUnknown: { _ in true }, context: { _ in nil })
            }
            // Whoever detaches a replica may go on to change its policy and tags, but not their own policies.
            return access(.getSecretValue, secret.policy).isPossible
                || access(Action("secretsmanager:\(StopReplicationToReplica.name)"), secret.policy).isPossible
                    && !access(.getSecretValue, nil).isAlwaysDenied
        }
        guard mayGainAccess else { return }
        for selector in record.versionSelectors { try requireReadAccess(selector) }
    }

    private func requireReadAccess(_ selector: VersionConditions) throws(APIError) {
        try services.authorizer.check(resource, self) { selector[$0] }.require(.getSecretValue)
    }
}

private typealias VersionConditions = [ConditionKey: ContextValue]

extension SecretRecord {
    /// Every way to select a version, since a policy may deny a single ID or label.
    fileprivate var versionSelectors: [VersionConditions] {
        var selectors: [VersionConditions] = [[:]]
        for version in versions {
            selectors.append([.known(.versionID): .text(version.id.rawValue)])
            selectors += version.labels.map { [.known(.versionStage): .text($0.rawValue)] }
        }
        return selectors
    }
}
