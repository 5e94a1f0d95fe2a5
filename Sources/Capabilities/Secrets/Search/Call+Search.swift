package import API
internal import Access
package import LMDB
package import Policies
internal import State

extension Call {
    /// Completes the scan with the secrets that the caller may describe.
    ///
    /// - Parameter orRead: Whether the right to read the current value suffices too.
    package func searchSecrets(_ scan: NameScan<SecretNameIndex>, of folder: String?, orRead: Bool = false)
        throws(APIError) -> Reply<NameScan<SecretNameIndex>>
    {
        try search(scan, of: folder) { scan, permissions throws(APIError) in
            let actions = [Action.describeSecret] + (orRead ? [.getSecretValue] : [])
            let allowedPrefixes =
                permissions.caller.kind == .root
                ? [[]] : Set(actions.flatMap(permissions.policies.allowedResourcePrefixes))
            try store.runQuery { store in
                try scan.step(within: allowedPrefixes, of: store) { record, txn in
                    try actions.contains { try allows($0, on: record, permissions, txn) }
                }
            }
            return scan.isDone ? scan : nil
        }
    }

    package func allows(
        _ action: Action, on record: SecretRecord, _ permissions: CallerPermissions, _ txn: borrowing ReadTransaction
    ) throws -> Bool {
        // The clients' reads name the stage, and a policy may test it.
        let selector = action == .getSecretValue ? VersionSelector(label: .current) : VersionSelector()
        let resource = try SecretNameIndex.resource(of: record, self, txn).resource
        return try AccessCheck(self, permissions, on: resource, selector.conditions).isAllowed(action)
    }
}

extension Action {
    package static let describeSecret = Action("secretsmanager:DescribeSecret")
}

extension SecretNameIndex {
    /// Returns the secret as policies see it.
    package static func resource(of record: SecretRecord, _ call: Call, _ txn: borrowing ReadTransaction) throws -> (
        resource: Resource, arn: String
    ) {
        let secret = try call.store.secrets.accessAttributes(of: record, in: txn)
        let attributes = call.services.identities.attributes(of: secret)
        let address = SecretAddress(
            key: SecretKey(account: secret.arn.account, name: secret.arn.name), suffix: secret.arn.suffix)
        return (.secret(.local(address), id: attributes.arn, attributes: attributes), attributes.arn)
    }
}
