internal import API
internal import Access
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Operator
internal import State

struct ListAccountsRequest: AdminRequest {
    static let path = ["account", "_0", "list"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> AccountList {
        AccountList(accounts: try await AccountManager(node.services()).list())
    }
}

/// Creates an account, and answers with its first root key.
struct CreateAccountRequest: AdminRequest {
    /// Nil picks a random number.
    let number: String?
    let alias: String?

    static let path = ["account", "_0", "create"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(.write, IAMAuditAction.createAccount, ["account": number, "alias": alias])
    }

    func answer(on node: NodeContext) async throws -> SecretBytes {
        await node.revealAfterPropagation(try await AccountManager(node.services()).create(number, alias: alias))
    }
}

struct SetAccountDisabledRequest: AdminRequest {
    let isDisabled: Bool
    let account: String

    enum CodingKeys: String, CodingKey {
        case isDisabled = "_0"
        case account
    }

    static let path = ["account", "_0", "setDisabled"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        AuditFields(.write, isDisabled ? IAMAuditAction.disableAccount : .enableAccount, ["account": account])
    }

    func answer(on node: NodeContext) async throws {
        try await AccountManager(node.services()).setDisabled(isDisabled, account)
        try await node.waitForPropagation()
    }
}

struct CreateRootKeyRequest: AdminRequest {
    let account: String

    static let path = ["account", "_0", "createRootKey"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, IAMAuditAction.createRootKey, ["account": account]) }

    func answer(on node: NodeContext) async throws -> SecretBytes {
        await node.revealAfterPropagation(try await AccountManager(node.services()).createRootKey(of: account))
    }
}

struct DisableRootKeyRequest: AdminRequest {
    let keyID: String
    let account: String

    enum CodingKeys: String, CodingKey {
        case keyID = "_0"
        case account
    }

    static let path = ["account", "_0", "disableRootKey"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        AuditFields(.write, IAMAuditAction.disableRootKey, ["account": account, "accessKeyId": keyID])
    }

    func answer(on node: NodeContext) async throws {
        try await AccountManager(node.services()).disableRootKey(keyID, of: account)
        try await node.waitForPropagation()
    }
}

extension NodeContext {
    /// Waits until every node accepts a new key, and returns the only answer that ever contains its secret, which
    /// ``NewAccessKeyOutput`` prints. A lagging node is not an error, because this is the only chance to see the secret.
    fileprivate func revealAfterPropagation(_ key: AccessKey) async -> SecretBytes {
        try? await waitForPropagation()
        AuditRecordBuilder.current?.add {
            $0.add(.account, key.principal.account)
            $0.add(.issuedKey, key.id)
        }
        let prefix = #"{"account":"\#(key.principal.account)","access_key_id":"\#(key.id)","secret_access_key":""#
        return SecretBytes(prefix, key.secret, #""}"#)
    }
}
