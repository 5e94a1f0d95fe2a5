package import API
internal import AuditRecords
internal import Keyring
internal import State

extension AuditFields {
    /// Records a secret as the caller named it: without an ARN suffix, unless the caller gave one.
    mutating func add(requested address: SecretAddress, in scope: ARNScope, isDenied: Bool = false) {
        let account = address.key.account.description
        let name = address.key.name.rawValue
        let suffix = address.suffix.map { "-" + $0.rawValue }
        add(.account, account)
        add(.secret, name)
        let arn = "arn:\(scope.partition):secretsmanager:\(scope.region):\(account):secret:\(name)\(suffix ?? "")"
        add(.resource, arn)
        if isDenied { add(.denied, arn) }
    }
}

extension Call {
    /// Audits that one secret of a batch could not be returned.
    package func auditBatchFailure(_ error: APIError, for secretID: String) {
        state.audit?.add { fields in
            guard let address = try? target(secretID).address else { return }
            fields.add(requested: address, in: services.scope, isDenied: error.code == .accessDenied)
            fields.add(.detail, "failed=\(address.key.name.rawValue) (\(error.code.jsonForm.type))")
        }
    }
}
