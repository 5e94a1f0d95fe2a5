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
        if hasUnusableKey, try store.runQuery({ try $0.region(primaryRegion) }) != nil {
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
                try store.environment.read { txn in try store.accessAttributes(of: record, in: txn) }
            })
        for replica in replicas {
            func request(_ action: Action) -> AccessRequest {
                AccessRequest(
                    caller: permissions.caller, action: action, resource: secret.name.inRegion(replica.region))
            }
            func isAllowed(_ action: Action, _ selector: VersionConditions = [:]) -> Bool {
                let attributes = RequestAttributes(call: self, permissions: permissions, resource: secret) {
                    selector[$0]
                }.inRegion(replica.region)
                return permissions.policies.decide(request(action), resourcePolicy: secret.policy) {
                    attributes.value($0)
                }.isAllowed
            }
            // Whoever detaches a replica may go on to change its policy and tags, but not their own policies.
            let ownAccess = permissions.policies.conditionalAccess(
                of: request(.getSecretValue), resourcePolicy: nil, isUnknown: { _ in true }, context: { _ in nil })
            guard !ownAccess.isAlwaysDenied else { continue }
            let mayDetach = isAllowed(Action("secretsmanager:\(StopReplicationToReplica.name)"))
            for selector in record.versionSelectors where mayDetach || isAllowed(.getSecretValue, selector) {
                try requireReadAccess(selector)
            }
        }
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
