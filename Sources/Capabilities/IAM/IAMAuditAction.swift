internal import AuditRecords
internal import Operator

/// The operator commands that this capability records.
enum IAMAuditAction: String, DocumentedAuditAction {
    case createAccount = "CreateAccount"
    case disableAccount = "DisableAccount"
    case enableAccount = "EnableAccount"
    case createRootKey = "CreateRootKey"
    case disableRootKey = "DisableRootKey"
    case setProviderKeys = "SetProviderKeys"
    case removeProviderKeys = "RemoveProviderKeys"

    static let topic = "Accounts"

    var summary: String {
        switch self {
        case .createAccount: "An operator created an account."
        case .disableAccount: "An operator disabled an account."
        case .enableAccount: "An operator enabled an account."
        case .createRootKey: "An operator created an access key for an account's root."
        case .disableRootKey: "An operator disabled an access key of an account's root."
        case .setProviderKeys: "An operator registered the keys of an identity provider."
        case .removeProviderKeys: "An operator removed the registered keys of an identity provider."
        }
    }
}
