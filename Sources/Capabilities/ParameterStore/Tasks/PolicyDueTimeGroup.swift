internal import LMDB
internal import State

/// Indexes parameters by the due times of their policies. The index is in memory only, since an LMDB key would expose
/// the time in plaintext.
enum PolicyDueTimeGroup: RowGroup {
    /// A kind of finding that a parameter's policies can cause.
    enum Notice: CaseIterable {
        case expiresSoon
        case unchanged
    }

    /// Ordered by the earliest policy that has not fired yet.
    case pending
    /// Ordered by expiration time.
    case expiration
    /// Ordered by the time from which the notice applies.
    case notice(Notice, AccountID)

    /// An expiration is reported during the last quarter of the version's lifetime, but for at most this long, unless a
    /// notification policy asks for earlier notice.
    private static let noticeMillisecondsMax: Int64 = 7 * 86_400_000

    static let table = TableDescription.parameterPolicies

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let record = try store.parameters.parameter(at: key.span.bytes, in: txn) else {
            throw StoreError.corrupted(table: table.name)
        }
        var times: [(Self, Timestamp)] = []
        for policy in record.currentVersion.policies {
            guard let time = record.currentVersion.dueTime(of: policy.rule) else { continue }
            if !policy.isFinished { times.append((.pending, time)) }
            if case .expiration = policy.rule {
                let lifetimeMilliseconds = max(
                    0, time.millisecondsSince1970 - record.currentVersion.createdAt.millisecondsSince1970)
                let noticeTime = time.adding(milliseconds: -min(lifetimeMilliseconds / 4, noticeMillisecondsMax))
                times += [(.expiration, time), (.notice(.expiresSoon, record.id.account), noticeTime)]
            }
            if case .expirationNotification = policy.rule {
                times.append((.notice(.expiresSoon, record.id.account), time))
            }
            if case .noChangeNotification = policy.rule { times.append((.notice(.unchanged, record.id.account), time)) }
        }
        return Dictionary(times, uniquingKeysWith: min)
    }
}

extension ParameterQueries {
    func expired(by time: Timestamp, limit: Int) throws -> [OverdueDeletion] {
        try store.withIndex(PolicyDueTimeGroup.self) { index, txn in
            try index.entries(of: .expiration, before: time.adding(milliseconds: 1)).prefix(limit).compactMap { entry in
                try parameter(at: entry.key.span.bytes, in: txn).map {
                    OverdueDeletion(.parameter, arn: $0.id.arn(in: store.scope))
                }
            }
        }
    }
}
