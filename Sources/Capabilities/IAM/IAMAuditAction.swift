internal import AuditRecords

/// The operator commands that this capability records.
enum IAMAuditAction: String, AuditAction {
    case createAccount = "CreateAccount"
    case disableAccount = "DisableAccount"
    case enableAccount = "EnableAccount"
    case createRootKey = "CreateRootKey"
    case disableRootKey = "DisableRootKey"
    case setProviderKeys = "SetProviderKeys"
    case removeProviderKeys = "RemoveProviderKeys"
}
