internal import AuditRecords

/// The actions that this capability records, besides API operations.
enum ProvidersAuditAction: String, AuditAction {
    // Operator commands
    case allowProvider = "AllowProvider"
    case refreshProviderKeys = "RefreshProviderKeys"
    case removeProvider = "RemoveProvider"

    // System events
    case providerKeysChanged = "ProviderKeysChanged"
}
