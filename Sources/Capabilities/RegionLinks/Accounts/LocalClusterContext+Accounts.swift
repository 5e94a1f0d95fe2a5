internal import ByteCodec
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Replicas
internal import Secrets
internal import State

/// Handles requests from the home region of the accounts. All requests of a session go through one node, so its queries
/// see the session's earlier writes.
extension LocalClusterContext {
    func answer(_ request: AccountsRequest, from region: String, session: UInt64) async throws -> ByteBuffer {
        guard try store.region(region)?.session == session else { throw RegionRefusal.sessionEnded }
        var answer = ByteBuffer()
        switch request {
        case .heartbeat: break
        case .announceHome(let home):
            guard home.region == region else { throw RegionRefusal.malformed }
            answer.write(
                summaries: try await applyAnnouncement(home, session: session) ? try store.accountSummaries() : nil)
        case .listRowDigests(let account, let key):
            guard try store.accountsHome()?.region == region else { throw RegionRefusal.sessionEnded }
            answer.write(try [RowDigest](of: account, in: store, after: key, max: RowDigest.pageSizeMax))
        case .storePart(let account, let part):
            let command = AccountsCommand.storePart(
                try part.wrapped(for: account, store.keyring), from: region, session: session)
            let outcome = try await proposeAndWait(.accounts(command), in: account)
            if let refusal = RegionRefusal(outcome) { throw refusal }
            if outcome == .deliveries([.incomplete]) {
                logger.error(
                    "a change of a shared account is too large, and is dropped",
                    metadata: ["region": "\(region)", "account": "\(account)"])
            }
            answer.write(outcome == .deliveries([.done]))
        }
        return answer
    }

    /// Stores the announced home region if it may replace the stored one.
    ///
    /// - Returns: Whether this region now follows the announcing region.
    private func applyAnnouncement(_ home: AccountsHome, session: UInt64) async throws -> Bool {
        guard let storedHome = try store.accountsHome(), storedHome.canBeReplaced(by: home) else { return false }
        if storedHome != home,
            let refusal = RegionRefusal(try await proposeAndWait(.accounts(.announceHome(home, session: session))))
        {
            throw refusal
        }
        if storedHome.region != home.region {
            logger.notice(
                "another region is home to the accounts",
                metadata: ["region": "\(home.region)", "promotion": "\(home.promotionEpoch)"])
        }
        return try store.accountsHome()?.region == home.region
    }
}

extension StateStore {
    /// Summarizes the accounts that follow the home region.
    package func accountSummaries() throws -> [AccountSummary] {
        let keys = Dictionary(grouping: try accessKeys(), by: \.account)
        return try accountSyncStates().filter { $0.syncState == .follows }.prefix(AccountSummary.countMax).map {
            account, _ in
            let rootKeys = (keys[account] ?? []).prefix(AccountSummary.rootKeysMax).map { ($0.id, $0.isActive) }
            return AccountSummary(
                account: account, digest: try [RowDigest](of: account, in: self).digest,
                isActiveByRootKey: Dictionary(uniqueKeysWithValues: rootKeys))
        }
    }
}
