internal import API
internal import AuditRecords
internal import AuditTrail
internal import Identities
internal import JSON
internal import LMDB
internal import Logging
internal import Node
internal import Operator
internal import State

/// Removes expired grants. Each call tests a grant's end itself, by its node's clock. The removal goes by the median of
/// all clocks, so it also stops a node that is behind by less than the tolerated skew.
struct GrantSweeper: LeaderTask {
    /// The pause for an account whose identities are changed in another region.
    private static let retryMilliseconds: Int64 = 60_000

    let identities: IdentityCache
    let clock: ClusterClock
    let trail: Trail?
    let logger: Logger

    func run(with state: StateHandle) async {
        var retryTimes: [AccountID: Timestamp] = [:]
        await PeriodicTask("remove expired grants", state, logger).run(every: .seconds(1)) {
            let now = clock.medianNow
            let accounts = try state.store.withIndex(ExpiringGrants.self) { index, _ in
                index.entries.filter { $0.value[0].time <= now }.map(\.key.account)
            }
            try await accounts.attemptEach { id in
                guard retryTimes[id] ?? now <= now, let account = try identities.account(id) else { return }
                var changed = account.identities
                let removed = changed.removeGrants(max: StateLimits.identityRowsPerChangeMax) {
                    $0.hasExpired(at: now.millisecondsSince1970 / 1_000)
                }
                guard !removed.isEmpty else { return }
                switch try await state.proposeAndWait(.changeIdentities(account.changeCommand(to: changed)), in: id) {
                case .failed(.refusal): retryTimes[id] = now.adding(milliseconds: Self.retryMilliseconds)
                case let outcome:
                    try outcome.throwIfRefused()
                    for grant in removed { recordExpiry(of: grant, in: id) }
                }
            }
        }
    }

    /// Reviews and offboarding need the record, since the state forgets the grant.
    private func recordExpiry(of grant: AccessGrant, in account: AccountID) {
        guard let trail, trail.recording.isRecordingCalls else { return }
        var fields = AuditFields(.act, SignInAuditAction.accessGrantExpired)
        fields.add(.account, account.description)
        let parameters = JSONWriter.text { json in
            json.member(grant.grantee.kind == .team ? "team" : "person", grant.grantee.name)
            json.member("right", grant.right.rawValue)
            if grant.right.takesPattern { json.member("pattern", grant.pattern) }
        }
        fields.add(.parameters, parameters)
        trail.recordEvent(fields.with(.ok))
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
