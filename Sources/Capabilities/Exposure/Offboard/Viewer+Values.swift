internal import API
internal import LMDB
internal import Operator
internal import ParameterStore
internal import Secrets
internal import State

extension Viewer {
    /// Whether the viewer may read and decrypt the parameter, or every labelled version of the secret. Errors count as
    /// a denial.
    func mayReadValues(of arn: String, in store: StateStore) -> Bool {
        guard var call else { return true }
        // Disables auditing, since the caller receives no value.
        call.state.audit = nil
        guard let permissions = try? call.services.authorizer.permissions(of: call) else { return false }
        if let id = ParameterID(arn: arn) { return call.mayReadPlaintext(of: id, by: permissions) }
        guard let key = store.exposure.secretKey(of: arn),
            let row = WatchedSecrets.key(of: ResourceKey(account: key.account, name: key.name.rawValue)),
            let secret = try? store.environment.read({ txn in try WatchedSecrets.change(at: row, in: store, txn) }),
            let readable = try? secret.filterReadable(by: permissions, call)
        else { return false }
        return readable.versions.count == secret.versions.count
    }
}
