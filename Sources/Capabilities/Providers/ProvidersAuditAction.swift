internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum ProvidersAuditAction: String, DocumentedAuditAction {
    // Operator commands
    case allowProvider = "AllowProvider"
    case refreshProviderKeys = "RefreshProviderKeys"
    case removeProvider = "RemoveProvider"

    // System events
    case providerKeysChanged = "ProviderKeysChanged"

    static let topic = "Identity providers"

    var summary: String {
        switch self {
        case .allowProvider: "An operator allowed an identity provider."
        case .refreshProviderKeys: "An operator had a provider's keys fetched again."
        case .removeProvider: "An operator removed an identity provider."
        case .providerKeysChanged: "The fetched keys of a provider changed."
        }
    }
}
