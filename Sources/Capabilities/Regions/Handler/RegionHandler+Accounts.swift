internal import Logging
internal import RegionLinks
package import Replicas
internal import Secrets
internal import Standby
package import State

/// Operator commands for accounts that are shared between regions.
extension RegionHandler {
    package struct SharedAccounts: Sendable {
        /// Nil if this region does not share accounts.
        package var home: AccountsHome?
        /// All accounts of this region. `syncState` is nil if only this region has the account.
        package var accounts: [(account: AccountID, syncState: AccountSyncState?)]
        package var locallyRevokedKeyIDs: [AccountID: [String]]
        /// Whether the home has reported that it does not share its accounts with this region.
        package var hasHomeStopped: Bool
    }

    package func accounts() async throws -> SharedAccounts {
        try await localCluster.handle.catchUp()
        let store = localCluster.store
        let home = try store.sharedAccounts.home()
        let syncStates = Dictionary(
            uniqueKeysWithValues: try store.sharedAccounts.syncStates().map { ($0.account, $0.syncState) })
        return SharedAccounts(
            home: home, accounts: try store.accounts().map { ($0, syncStates[$0]) },
            locallyRevokedKeyIDs: try store.sharedAccounts.locallyRevokedKeyIDs(),
            hasHomeStopped: try home.flatMap { try freshFacts(of: $0.region) }?.facts?.sharesAccounts == false)
    }

    package func shareAccounts(with region: String) async throws {
        try validateName(region)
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
}
