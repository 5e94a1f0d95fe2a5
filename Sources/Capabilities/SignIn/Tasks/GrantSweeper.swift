internal import API
internal import Identities
internal import LMDB
internal import Logging
internal import Node
internal import State

/// Removes expired grants. Each call tests a grant's end itself, by its node's clock. The removal goes by the median of
/// all clocks, so it also stops a node that is behind by less than the tolerated skew.
struct GrantSweeper: LeaderTask {
    /// The pause for an account whose identities are changed in another region.
    private static let retryMilliseconds: Int64 = 60_000

    let identities: IdentityCache
    let clock: ClusterClock
    let logger: Logger

    func run(with state: StateHandle) async {
        var retryTimes: [AccountID: Timestamp] = [:]
        while !Task.isCancelled {
            let now = clock.medianNow
            do {
                let accounts = try state.store.withIndex(ExpiringGrants.self) { index, _ in
                    index.entries.filter { $0.value[0].time <= now }.map(\.key.account)
                }
                for id in accounts where retryTimes[id] ?? now <= now {
                    guard let account = try identities.account(id) else { continue }
                    var changed = account.identities
                    let removed = changed.removeGrants(max: StateLimits.identityRowsPerChangeMax) {
                        $0.hasExpired(at: now.millisecondsSince1970 / 1_000)
                    }
                    guard !removed.isEmpty else { continue }
                    let command = Command.changeIdentities(account.changeCommand(to: changed))
                    if case .failed(.refusal)? = try? await state.proposeAndWait(command, in: id) {
                        retryTimes[id] = now.adding(milliseconds: Self.retryMilliseconds)
                    }
                }
                await state.sleep(.seconds(1))
            } catch {
                logger.warning("expired grants cannot be listed", metadata: ["error": "\(error)"])
                await state.sleep(.seconds(60))
            }
        }
    }
}

private struct ExpiringGrants: RowGroup {
    private static let accountByteCount = MemoryLayout<UInt64>.size

    let account: AccountID

    static var table: TableDescription { .identities }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let accountBytes = Array(key.prefix(accountByteCount))
        let grant = try AccessGrant(rowKey: Array(key.dropFirst(accountByteCount))) {
            try store.open(store.tables[table], key: key.span.bytes, in: txn)
        }
        guard let end = grant?.expiresAt,
            let account = StateKeys.number(decoding: accountBytes.span.bytes).flatMap(AccountID.init(rawValue:))
        else { return [:] }
        return [Self(account: account): Timestamp(millisecondsSince1970: end * 1_000)]
    }
}
