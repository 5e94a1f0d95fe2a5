internal import ByteCodec
internal import LMDB
internal import Logging
internal import NIOCore
internal import PeerLinks
package import Replicas
internal import Secrets
internal import State

/// Handles requests about the shared accounts. All requests of a session go through one node, so its queries
/// see the session's earlier writes.
extension LocalClusterContext {
    func answer(_ request: AccountsRequest, from region: String, session: UInt64) async throws -> ByteBuffer {
        guard try store.replicas.region(region)?.session == session else { throw RegionRefusal.sessionEnded }
        var answer = ByteBuffer()
        switch request {
        case .heartbeat: break
        case .announceHome(let home):
            guard home.region == region else { throw RegionRefusal.malformed }
            answer.write(
                summaries: try await applyAnnouncement(home, session: session)
                    ? try store.sharedAccounts.accountSummaries() : nil)
        case .listRowDigests(let account, let key):
            guard try store.sharedAccounts.home()?.region == region else { throw RegionRefusal.sessionEnded }
            answer.write(try [RowDigest](of: account, in: store, after: key, max: RowDigest.pageSizeMax))
        case .storePart(let account, let part):
            let command = AccountsCommand.storePart(
                try part.wrapped(for: account, store.keyring), from: region, session: session)
            let outcome = try await commit(command, in: account)
            if outcome == .deliveries([.incomplete]) {
                logger.error(
                    "a change of a shared account is too large, and is dropped",
                    metadata: ["region": "\(region)", "account": "\(account)"])
            }
            answer.write(outcome == .deliveries([.done]))
        case .mergeRevocations(let revocations):
            let isShared = try store.sharedAccounts.home()?.includes(region) == true
            if isShared { try await merge(revocations, from: region, session: session) }
            answer.write(isShared)
        case .retainRootKeys(let accounts, let isLast):
            try await retainRootKeys(of: accounts, from: region, session: session)
            if isLast, try store.environment.read({ try store.sharedAccounts.isRejoining(in: $0) }) {
                try await commit(.finishRejoin(from: region, session: session))
            }
        case .checkHome(let epoch):
            let home = try await HomeCheck.answer(promotionEpoch: epoch, from: region, session: session, in: self)
            answer.write(raw: home.encoded)
        }
        return answer
    }

    /// Proposes the command, and throws a ``RegionRefusal`` if it is refused.
    @discardableResult
    func commit(_ command: AccountsCommand, in account: AccountID = .nobody) async throws -> Outcome {
        let outcome = try await proposeAndWait(.accounts(command), in: account)
        if let refusal = RegionRefusal(outcome) { throw refusal }
        return outcome
    }

    private func merge(_ revocations: [KeyRevocation], from region: String, session: UInt64) async throws {
        let missing = try store.environment.read { txn in
            try revocations.filter { try store.sharedAccounts.lacks($0, in: txn) }
        }
        for (account, revocations) in Dictionary(grouping: missing, by: \.account).sorted(by: { $0.key < $1.key }) {
            try await commit(.mergeRevocations(revocations, from: region, session: session), in: account)
        }
    }

    private func retainRootKeys(of accounts: [AccountsRequest.RootKeyIDs], from region: String, session: UInt64)
        async throws
    {
        let idsByAccount = Dictionary(accounts.map { ($0.account, Set($0.ids)) }) { $0.union($1) }
        for key in try store.accessKeys() where idsByAccount[key.account]?.contains(key.id) == false {
            guard try store.environment.read({ try store.sharedAccounts.followsHome(key, in: $0) }) else { continue }
            try await commit(.removeRootKey(key.id, from: region, session: session), in: key.account)
        }
    }

    /// Stores the announced home region if it may replace the stored one.
    ///
    /// - Returns: Whether this region now follows the announcing region.
    private func applyAnnouncement(_ home: AccountsHome, session: UInt64) async throws -> Bool {
        guard let storedHome = try store.sharedAccounts.home(), storedHome.canBeReplaced(by: home) else { return false }
        if storedHome != home { try await commit(.announceHome(home, session: session)) }
        if storedHome.region != home.region {
            logger.notice(
                "another region is home to the accounts",
                metadata: ["region": "\(home.region)", "promotion": "\(home.promotionEpoch)"])
        }
        return try store.sharedAccounts.home()?.region == home.region
    }
}

extension SharedAccountQueries {
    /// Summarizes the accounts that follow the home region.
    package func accountSummaries() throws -> [AccountSummary] {
        let keys = Dictionary(grouping: try store.accessKeys(), by: \.account)
        return try syncStates().filter { $0.syncState == .follows }.prefix(AccountSummary.countMax).map {
            account, _ in
            let rootKeys = (keys[account] ?? []).prefix(AccountSummary.rootKeysMax).map { ($0.id, $0.isActive) }
            return AccountSummary(
                account: account, digest: try [RowDigest](of: account, in: store).digest,
                isActiveByRootKey: Dictionary(uniqueKeysWithValues: rootKeys))
        }
    }
}
