internal import AuditRecords
internal import Operator

/// A request from `conclave operator account` to a running node.
enum AccountRequest: AdminRequestEnum {
    /// The answer's body is an ``AccountList``.
    case list
    /// A nil `number` picks a random one. The answer's body is a ``NewAccessKeyOutput``.
    case create(number: String?, alias: String?)
    case setDisabled(Bool, account: String)
    /// The answer's body is a ``NewAccessKeyOutput``.
    case createRootKey(account: String)
    case disableRootKey(String, account: String)

    static var jsonWrapperKey: String? { "account" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .list: nil
        case .create(let number, let alias):
            AuditFields(.write, IAMAuditAction.createAccount, ["account": number, "alias": alias])
        case .setDisabled(let isDisabled, let account):
            AuditFields(.write, isDisabled ? IAMAuditAction.disableAccount : .enableAccount, ["account": account])
        case .createRootKey(let account): AuditFields(.write, IAMAuditAction.createRootKey, ["account": account])
        case .disableRootKey(let id, let account):
            AuditFields(.write, IAMAuditAction.disableRootKey, ["account": account, "accessKeyId": id])
        }
    }
}

/// A request from `conclave access provider-keys` to a running node.
enum ProviderRequest: AdminRequestEnum {
    /// Replaces the provider's keys with `keySet`, or only reads them if it is nil. The answer's body is a
    /// ``ProviderKeys``.
    case providerKeys(of: String, keySet: String?)
    /// The answer's body is a ``ProviderKeys``.
    case removeProviderKeys(of: String)

    static var jsonWrapperKey: String? { nil }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .providerKeys(_, nil): nil
        case .providerKeys(let provider, _?):
            AuditFields(.write, IAMAuditAction.setProviderKeys, ["provider": provider])
        case .removeProviderKeys(let provider):
            AuditFields(.write, IAMAuditAction.removeProviderKeys, ["provider": provider])
        }
    }
}
