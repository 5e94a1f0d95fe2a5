internal import CommandLine
internal import Logging
internal import RegionLinks
package import Replicas
internal import Secrets
package import State

/// Operator commands for accounts that are shared between regions.
extension RegionHandler {
    package struct SharedAccounts: Sendable {
        /// Nil if this region does not share accounts.
        package var home: AccountsHome?
        /// All accounts of this region. `syncState` is nil if only this region has the account.
        package var accounts: [(account: AccountID, syncState: AccountSyncState?)]
        package var locallyRevokedKeyIDs: [AccountID: [String]]
    }

    package func accounts() async throws -> SharedAccounts {
        try await localCluster.handle.catchUp()
        let store = localCluster.store
        let home = try store.sharedAccounts.home()
        let syncStates = Dictionary(
            uniqueKeysWithValues: try store.sharedAccounts.syncStates().map { ($0.account, $0.syncState) })
        return SharedAccounts(
            home: home, accounts: try store.accounts().map { ($0, syncStates[$0]) },
            locallyRevokedKeyIDs: try store.sharedAccounts.locallyRevokedKeyIDs())
    }

    package func shareAccounts(with region: String) async throws {
        try validateName(region)
        try await requirePolicies(areKnownTo: region)
        try requireSuccess(
            try await localCluster.proposeAndWait(.accounts(.share(with: region))), "the accounts are not shared")
        localCluster.logger.notice("an operator shares the accounts with a region", metadata: ["region": "\(region)"])
    }

    package func followAccounts(of region: String) async throws {
        try validateName(region)
        try requireSuccess(
            try await localCluster.proposeAndWait(.accounts(.follow(region))),
            "the accounts do not follow region '\(region)'")
        localCluster.logger.notice("an operator set the accounts to follow a region", metadata: ["region": "\(region)"])
    }

    /// Discards the account's local users, roles and policies in favour of the home region's.
    package func replaceAccount(_ accountID: String, keepingHomeKeys: Bool) async throws {
        guard let account = AccountID(accountID) else {
            throw CommandFailure("invalid account number: expected 12 digits")
        }
        if keepingHomeKeys, case let shared = try await accounts(), shared.locallyRevokedKeyIDs[account] != nil,
            shared.accounts.contains(where: { $0.account == account && $0.syncState != nil })
        {
            try requireSuccess(
                try await localCluster.proposeAndWait(.accounts(.discardLocalRevocations), in: account),
                "the account \(account) stays as it is")
        }
        try requireSuccess(
            try await localCluster.proposeAndWait(.accounts(.replaceAccount), in: account),
            "the account \(account) stays as it is")
        localCluster.logger.notice(
            "an operator replaced an account with the home region's copy", metadata: ["account": "\(account)"])
    }

    package func leaveAccounts() async throws {
        try requireSuccess(try await localCluster.proposeAndWait(.accounts(.leave)), "the accounts stay as they are")
        localCluster.logger.notice("an operator stopped sharing accounts with other regions")
    }
}
