package import API
internal import Access
package import LMDB
internal import Policies
internal import State

extension Call {
    /// Completes the scan with the secrets that the caller may describe.
    package func searchSecrets(_ scan: NameScan<SecretNameIndex>, of folder: String?) throws(APIError) -> Reply<
        NameScan<SecretNameIndex>
    > {
        let action = Action("secretsmanager:DescribeSecret")
        return try search(scan, of: folder) { scan, permissions throws(APIError) in
            let allowedPrefixes =
                permissions.caller.kind == .root ? [[]] : permissions.policies.allowedResourcePrefixes(of: action)
            try store.runQuery { store in
                try scan.step(within: allowedPrefixes, of: store) { record, txn in
                    let resource = try SecretNameIndex.resource(of: record, self, txn).resource
                    return try AccessCheck(self, permissions, on: resource) { _ in nil }.isAllowed(action)
                }
            }
            return scan.isDone ? scan : nil
        }
    }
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
