internal import AuditRecords
internal import Operator

/// Replaces a provider's registered keys, or only reads them if `keySet` is nil. Tokens that other keys have signed are
/// then refused.
struct SetProviderKeysRequest: AdminRequest {
    let provider: String
    let keySet: String?

    enum CodingKeys: String, CodingKey {
        case provider = "of"
        case keySet
    }

    static let path = ["providerKeys"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        keySet == nil ? nil : AuditFields(.write, IAMAuditAction.setProviderKeys, ["provider": provider])
    }

    func answer(on node: NodeContext) async throws -> ProviderKeys {
        let accounts = AccountManager(try node.services())
        if let keySet {
            try await accounts.setProviderKeys(keySet, of: provider)
            try await node.waitForPropagation()
        }
        return try await accounts.providerKeys(of: provider)
    }
}

struct RemoveProviderKeysRequest: AdminRequest {
    let provider: String

    enum CodingKeys: String, CodingKey { case provider = "of" }

    static let path = ["removeProviderKeys"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, IAMAuditAction.removeProviderKeys, ["provider": provider]) }

    func answer(on node: NodeContext) async throws -> ProviderKeys {
        let accounts = AccountManager(try node.services())
        try await accounts.removeProviderKeys(of: provider)
        try await node.waitForPropagation()
        return try await accounts.providerKeys(of: provider)
    }
}
