package import API
internal import Access
internal import LMDB
internal import Policies
package import State

extension Call {
    /// Completes the scan with the secrets that the caller may describe.
    package func searchSecrets(_ scan: NameScan<SecretNameIndex>) throws(APIError) -> Reply<NameScan<SecretNameIndex>> {
        let action = Action("secretsmanager:DescribeSecret")
        return try search(scan) { scan, permissions throws(APIError) in
            let allowedPrefixes =
                permissions.caller.kind == .root ? [[]] : permissions.policies.allowedResourcePrefixes(of: action)
            try store.runQuery { store in
                try scan.step(within: allowedPrefixes, of: store) { record, txn in
                    let secret = try store.accessAttributes(of: record, in: txn)
                    let attributes = services.identities.attributes(of: secret)
                    let address = SecretAddress(
                        key: SecretKey(account: secret.arn.account, name: secret.arn.name), suffix: secret.arn.suffix)
                    let resource = Resource.secret(.local(address), id: attributes.arn, attributes: attributes)
                    return try AccessCheck(self, permissions, on: resource) { _ in nil }.isAllowed(action)
                }
            }
            return scan.isDone ? scan : nil
        }
    }
}
