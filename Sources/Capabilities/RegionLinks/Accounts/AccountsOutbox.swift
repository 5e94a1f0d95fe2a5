internal import API
internal import ByteCodec
internal import Logging
internal import NIOCore
internal import Replicas
internal import Secrets
internal import State

/// Replicates the shared accounts to one region that follows this one, one request at a time, for the length of one
/// session. A round is one pass over all accounts.
///
/// Each session starts by comparing digests instead of relying on a stored record of what was sent. The same logic
/// therefore works after a network partition, a restore or a promotion.
///
/// Regions other than the home send only the requests of ``RevocationOutbox`` and ``HomeCheck``.
struct AccountsOutbox: Sendable {
    /// Maximum idle time before a heartbeat or a new announcement is sent.
    private static let heartbeatInterval = Duration.seconds(1)

    private let cluster: LocalClusterContext
    private let region: String
    private var announcedHome: AccountsHome?
    /// The remote region's accounts; nil if that region does not follow this one.
    private var remoteAccounts: [AccountID: RemoteAccount]?
    /// Accounts that have their own identities in the remote region and are not replicated. They are skipped until the
    /// next session.
    private var contestedAccounts: Set<AccountID> = []
    /// The accounts still to compare in this round, each with its root keys.
    private var remainingAccounts: ArraySlice<(account: AccountID, rootKeys: [StoredAccessKey])> = []
    /// `Applier.accountChangeIndex` at the start of the round.
    private var roundStartIndex: UInt64?
    /// The changes that were pending at the start of the round. They are confirmed when the round ends.
    private var pendingAccounts: [PendingAccount] = []
    /// The root keys to list when the first round ends.
    private var unlistedRootKeys: ArraySlice<AccountsRequest.RootKeyIDs> = []
    private var revocations = RevocationOutbox()
    /// Accounts with a lifted revocation, which may have kept a key inactive in the remote region. The next round
    /// compares them again.
    private var staleAccounts: Set<AccountID> = []
    /// A request that waits until the revocations are sent.
    private var deferredRequest: AccountsRequest?
    private var homeCheck = HomeCheck()
    private var lastRequestAt: ContinuousClock.Instant
    private var expectedResponse: ExpectedResponse?

    private enum ExpectedResponse {
        case nothing, summaries, mergeResult, reportedHome
        case digestPage(AccountID)
        case storeResult(AccountID, isLast: Bool)
    }

    init(to region: String, of cluster: LocalClusterContext) {
        self.cluster = cluster
        lastRequestAt = cluster.runtime.now
        self.region = region
    }

    /// Whether the remote region follows this one and has not received the latest account change.
    var isBehind: Bool { remoteAccounts != nil && roundStartIndex != cluster.state.applier.accountChangeIndex }

    /// Returns the next request, or nil if there is nothing to send.
    ///
    /// - Parameter canStartRound: Whether a new round may start. Secrets are replicated between two rounds.
    mutating func nextRequest(canStartRound: Bool) async throws -> AccountsRequest? {
        guard let request = try await makeRequest(canStartRound: canStartRound) else { return nil }
        lastRequestAt = cluster.runtime.now
        expectedResponse =
            switch request {
            case .heartbeat, .retainRootKeys: .nothing
            case .mergeRevocations: .mergeResult
            case .checkHome: .reportedHome
            case .announceHome: .summaries
            case .listRowDigests(let account, _): .digestPage(account)
            case .storePart(let account, let part): .storeResult(account, isLast: part.isLast)
            }
        return request
    }

    private mutating func makeRequest(canStartRound: Bool) async throws -> AccountsRequest? {
        let store = cluster.store
        let home = try store.sharedAccounts.home()
        // A former home starts no more rounds, so ``isBehind`` would keep replicas queued for the rest of the session.
        if home != announcedHome { (announcedHome, remoteAccounts) = (nil, nil) }
        guard let home, home.includes(region), try store.replicas.deliveryPermission(to: region).isAllowed else {
            return nil
        }
        if deferredRequest == nil, home.region == store.scope.region {
            deferredRequest = try await makeHomeRequest(home, canStartRound: canStartRound)
        } else if deferredRequest == nil, home.region == region {
            deferredRequest = try await homeCheck.nextRequest(to: home, of: cluster)
        }
        // Revocations are read after the rows and sent before them, so that no row arrives without its revocation.
        guard let batch = try revocations.nextBatch(in: cluster) else { return deferredRequest.take() }
        staleAccounts.formUnion(batch.filter { $0.status == .lifted }.map(\.account))
        return .mergeRevocations(batch)
    }

    private mutating func makeHomeRequest(_ home: AccountsHome, canStartRound: Bool) async throws -> AccountsRequest? {
        let store = cluster.store
        let isHeartbeatDue = canStartRound && cluster.runtime.now - lastRequestAt > Self.heartbeatInterval
        if home != announcedHome || remoteAccounts == nil && isHeartbeatDue {
            let revocations = revocations
            self = AccountsOutbox(to: region, of: cluster)
            self.revocations = revocations
            announcedHome = home
            return .announceHome(home)
        }
        guard remoteAccounts != nil else {
            // A region that does not follow has no pending changes, so clear them.
            try await confirmDelivered(try store.sharedAccounts.pending(for: region))
            return nil
        }
        if remainingAccounts.isEmpty, !unlistedRootKeys.isEmpty {
            let page = Array(unlistedRootKeys.prefix(AccountsRequest.accountCountMax))
            unlistedRootKeys.removeFirst(page.count)
            return .retainRootKeys(page, isLast: unlistedRootKeys.isEmpty)
        }
        if remainingAccounts.isEmpty { try await endRound() }
        if remainingAccounts.isEmpty, canStartRound || roundStartIndex == nil { try await beginRound() }
        while let (account, rootKeys) = remainingAccounts.first {
            do {
                if let request = try remoteAccounts?[account, default: RemoteAccount(account)].nextRequest(
                    in: store, rootKeys: rootKeys)
                {
                    return request
                }
            } catch {
                // Forget the account's remote state, so that the next round compares it again.
                remoteAccounts?[account] = nil
                pendingAccounts.removeAll { $0.account == account }
                cluster.logger.error(
                    "cannot read an account for replication to another region",
                    metadata: ["account": "\(account)", "error": "\(error)"])
            }
            remainingAccounts.removeFirst()
        }
        return isHeartbeatDue ? .heartbeat : nil
    }

    private mutating func beginRound() async throws {
        let index = cluster.state.applier.accountChangeIndex
        guard index != roundStartIndex || !staleAccounts.isEmpty else { return }
        for account in exchange(&staleAccounts, with: []) { remoteAccounts?[account] = nil }
        // The list must stay current until it is sent.
        let listsRootKeys = roundStartIndex == nil || !unlistedRootKeys.isEmpty
        await cluster.handle.waitUntilVisible()
        // `accountChangeIndex` rises just before its change is committed. Taking the minimum triggers another round in that
        // case.
        roundStartIndex = min(index, try cluster.store.committedIndex())
        pendingAccounts = try cluster.store.sharedAccounts.pending(for: region)
        let keys = Dictionary(grouping: try cluster.store.accessKeys(), by: \.account)
        remainingAccounts = ArraySlice(
            try cluster.store.accounts().filter { !contestedAccounts.contains($0) }.map { ($0, keys[$0] ?? []) })
        if listsRootKeys {
            unlistedRootKeys = remainingAccounts.map { ($0.account, $0.rootKeys.filter(\.isActive).map(\.id)) }[...]
        }
    }

    private mutating func endRound() async throws {
        try await confirmDelivered(pendingAccounts)
        pendingAccounts = []
    }

    private func confirmDelivered(_ accounts: [PendingAccount]) async throws {
        for start in stride(from: 0, to: accounts.count, by: StateLimits.deliveriesPerBatchMax) {
            let batch = Array(accounts[start...].prefix(StateLimits.deliveriesPerBatchMax))
            if let refusal = RegionRefusal(try await cluster.proposeAndWait(.settleAccounts(region: region, batch))) {
                throw refusal
            }
        }
    }

    /// Processes the response to the last request.
    mutating func handleResponse(_ answer: ByteBuffer) throws(DecodingFailure) {
        try ByteReader.decode(answer.readableBytesSpan) { reader throws(DecodingFailure) in
            switch expectedResponse.take() {
            case nil, .nothing?: break
            case .summaries?:
                let accounts = try reader.accountSummaries()?.map { ($0.account, RemoteAccount($0.account, $0)) }
                remoteAccounts = accounts.map { Dictionary($0) { first, _ in first } }
                staleAccounts = []
                if accounts != nil { revocations.retryNow() }
            case .mergeResult?: revocations.handleResponse(isAccepted: try reader.flag(), at: cluster.runtime.now)
            case .reportedHome?: homeCheck.reportedHome = try reader.read()
            case .digestPage(let account)?:
                let page = try reader.rowDigests()
                try remoteAccounts?[account]?.add(page: page)
            case .storeResult(let account, let isLast)?:
                let isReplicated = try reader.flag()
                if isLast || !isReplicated { remainingAccounts.removeFirst() }
                guard !isReplicated else { break }
                contestedAccounts.insert(account)
                remoteAccounts?[account] = nil
                cluster.logger.warning(
                    "account is not replicated: the region has its own identities for it, or it is too large",
                    metadata: ["region": "\(region)", "account": "\(account)"])
            }
        }
    }
}
