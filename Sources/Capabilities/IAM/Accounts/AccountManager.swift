internal import CommandLine
package import API
package import Access
package import Identities
internal import Keyring
internal import Operator
package import State

/// Lets the operator list and change the cluster's accounts. AWS's clients cannot do this, since each acts within one
/// account.
///
/// Thread-safe. Each function sees every write that was acknowledged before it started.
package struct AccountManager: Sendable {
    let services: Services

    package init(_ services: Services) { self.services = services }

    package func list() async throws -> [AccountOverview] {
        try await services.stateHandle.catchUpUnlessStalled()
        let keys = Dictionary(grouping: try services.state.store.accessKeys(), by: \.account)
        return try services.state.store.accounts().map { id in
            let identities = try services.identities.account(id)?.identities
            let rootKeys = (keys[id] ?? []).sorted { ($0.createdAt, $0.id) < ($1.createdAt, $1.id) }.map {
                AccountOverview.RootKey(
                    id: $0.id, isActive: $0.isActive, createdAt: $0.createdAt.millisecondsSince1970 / 1_000)
            }
            return AccountOverview(
                account: id.description, alias: identities?.alias,
                state: identities?.isDisabled == true ? .disabled : .open, rootKeys: rootKeys)
        }
    }

    /// - Parameter number: The 12-digit account number; nil for a random one.
    /// - Parameter alias: An alias, which must be unique in the cluster.
    /// - Returns: The account's first root key. Its secret cannot be retrieved again.
    package func create(_ number: String?, alias: String?) async throws -> AccessKey {
        let number = number ?? AccountNumber.random()
        let account = try Self.parseAccountID(number)
        if let alias { try await validateAlias(alias) }
        let outcome = try await services.stateHandle.propose(.createAccount, in: account)
        guard outcome != .failed(.accountAlreadyExists) else {
            throw CommandFailure(
                "there is an account \(account) already; 'conclave operator account root-key \(account)' makes another key for it"
            )
        }
        try throwIfFailed(outcome, account)
        do {
            if let alias {
                try await changeIdentities(account) { identities throws(IdentityFailure) in
                    try identities.createAlias(alias)
                }
            }
            return try await createRootKey(of: number)
        } catch {
            throw CommandFailure(
                "the account \(account) was created, but its setup is incomplete (\(error)); 'conclave operator account root-key \(account)' makes its key"
            )
        }
    }

    /// Disables an account, or enables it again.
    package func setDisabled(_ isDisabled: Bool, _ number: String) async throws {
        try await changeIdentities(try Self.parseAccountID(number)) { $0.setDisabled(isDisabled) }
    }

    private func validateAlias(_ alias: String) async throws {
        guard IAMText.Rule.accountAlias.matches(alias) else {
            throw CommandFailure(
                "'\(alias)' is not a name for an account: give 3 to 63 lower-case letters, digits and single hyphens inside"
            )
        }
        if let existingAccount = try await list().first(where: { $0.alias == alias }) {
            throw CommandFailure(
                "the account \(existingAccount.account) is called '\(alias)' already; choose another name")
        }
    }

    /// Changes an account with the same optimistic concurrency as IAM's operations: if the account changes
    /// concurrently, the ``ChangeIdentities`` command fails and `changeIdentities` runs again.
    package func changeIdentities(_ id: AccountID, _ change: (inout AccountIdentities) throws -> Void) async throws {
        for _ in 0..<Authorizer.attemptsMax {
            try await services.stateHandle.catchUpUnlessStalled()
            guard let account = try services.identities.account(id) else { throw CommandFailure.noAccount(id) }
            var identities = account.identities
            try change(&identities)
            let command = account.changeCommand(to: identities)
            guard !command.rows.isEmpty else { return }
            let outcome = try await services.stateHandle.propose(.changeIdentities(command), in: id)
            if outcome != .failed(.accessChanged) { return try throwIfFailed(outcome, id) }
        }
        throw CommandFailure("somebody else keeps changing the account \(id); try again")
    }

    // MARK: Root keys

    /// - Returns: An additional root key. Its secret cannot be retrieved again.
    package func createRootKey(of number: String) async throws -> AccessKey {
        let account = try Self.parseAccountID(number)
        let key = AccessKey.random(account: number, generation: 1)
        let wrappedSecret = services.state.store.keyring.wrapCredential(
            key.secret, accessKeyID: key.id, account: number)
        try await putRootKey(PutAccessKey(id: key.id, wrappedSecret: wrappedSecret, isActive: true), of: account)
        return key
    }

    /// Deactivates a root key permanently.
    package func disableRootKey(_ id: String, of number: String) async throws {
        let account = try Self.parseAccountID(number)
        try await services.stateHandle.catchUpUnlessStalled()
        guard try services.identities.account(account) != nil else { throw CommandFailure.noAccount(account) }
        guard let key = try services.state.store.accessKey(id), key.account == account else {
            throw CommandFailure(
                "'\(id)' is not a root key of the account \(account); 'conclave operator account list' lists the root keys"
            )
        }
        try await putRootKey(PutAccessKey(id: id, wrappedSecret: key.wrappedSecret, isActive: false), of: account)
    }

    private func putRootKey(_ key: PutAccessKey, of account: AccountID) async throws {
        try throwIfFailed(try await services.stateHandle.propose(.putAccessKey(key), in: account), account)
    }

    // MARK: Numbers and outcomes

    private static func parseAccountID(_ number: String) throws(CommandFailure) -> AccountID {
        guard let account = AccountID(number), account != .nobody else {
            throw CommandFailure("'\(number)' is not the number of an account: give 12 digits that are not all 0")
        }
        return account
    }

    private func throwIfFailed(_ outcome: Outcome, _ account: AccountID) throws(CommandFailure) {
        guard case .failed(let failure) = outcome else { return }
        if failure == .accountNotFound { throw .noAccount(account) }
        if let home = services.state.store.homeCluster(namedBy: failure) {
            throw CommandFailure(
                "region \(home) is home to the account \(account); change it there, "
                    + "or if it is lost, stop its nodes and first run 'conclave region promote --from \(home)' here")
        }
        throw CommandFailure("the cluster refused the change: \(failure)")
    }
}
