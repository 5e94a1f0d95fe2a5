internal import API
internal import Access
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Node
internal import Operator
internal import State

/// Handles admin requests about accounts and identity providers, once the node serves clients. Thread-safe.
struct AccountsHandler: Sendable {
    let node: NodeContext

    func answer(_ request: AccountRequest) async throws -> AdminHandler.Response {
        let accounts = AccountManager(try node.services())
        switch request {
        case .list: return AdminHandler.Response(json: AccountList(accounts: try await accounts.list()))
        case .create(let number, let alias):
            return await revealAfterPropagation(try await accounts.create(number, alias: alias))
        case .createRootKey(let account):
            return await revealAfterPropagation(try await accounts.createRootKey(of: account))
        case .setDisabled(let isDisabled, let account): try await accounts.setDisabled(isDisabled, account)
        case .disableRootKey(let id, let account): try await accounts.disableRootKey(id, of: account)
        }
        return AdminHandler.Response(error: try await node.waitForPropagation())
    }

    /// Waits until every node accepts the new key, then returns it. A lagging node is not an error, because this is the
    /// only chance to see the secret.
    private func revealAfterPropagation(_ key: AccessKey) async -> AdminHandler.Response {
        _ = try? await node.waitForPropagation()
        return AdminHandler.Response(revealing: key)
    }

    func answer(_ request: ProviderRequest) async throws -> AdminHandler.Response {
        let accounts = AccountManager(try node.services())
        switch request {
        case .providerKeys(let provider, let keySet):
            if let keySet {
                try await accounts.setProviderKeys(keySet, of: provider)
                if let error = try await node.waitForPropagation() { return AdminHandler.Response(error: error) }
            }
            return AdminHandler.Response(json: try await accounts.providerKeys(of: provider))
        case .removeProviderKeys(let provider):
            try await accounts.removeProviderKeys(of: provider)
            if let error = try await node.waitForPropagation() { return AdminHandler.Response(error: error) }
            return AdminHandler.Response(json: try await accounts.providerKeys(of: provider))
        }
    }
}

extension AdminHandler.Response {
    /// Builds the only response that ever contains the key's secret, in the JSON format that ``NewAccessKeyOutput``
    /// prints.
    fileprivate init(revealing key: AccessKey) {
        AuditRecordBuilder.current?.add {
            $0.add(.account, key.principal.account)
            $0.add(.issuedKey, key.id)
        }
        let prefix = #"{"account":"\#(key.principal.account)","access_key_id":"\#(key.id)","secret_access_key":""#
        self.init(body: SecretBytes(prefix, key.secret, #""}"#))
    }
}
