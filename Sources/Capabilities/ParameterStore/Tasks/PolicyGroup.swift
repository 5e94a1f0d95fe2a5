internal import LMDB
internal import State

/// Orders parameters by the times of their policies. The order is in memory only, since a key in LMDB would show the time.
enum PolicyGroup: RowGroup {
    enum Notice: CaseIterable {
        case expiresSoon
        case unchanged
    }

    /// By the first policy that has not acted yet.
    case pending
    /// By the time from which the notice holds.
    case notice(Notice, AccountID)

    static let table = TableDescription.parameterPolicies

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction) throws -> [Self: Timestamp] {
        guard let record = try store.parameter(at: key.span.bytes, in: txn) else { throw StoreError.corrupted(table: table.name) }
        var times: [(Self, Timestamp)] = []
        for policy in record.current.policies {
            guard let time = record.current.time(of: policy.rule) else { continue }
            if !policy.isFinished { times.append((.pending, time)) }
            if case .expirationNotification = policy.rule { times.append((.notice(.expiresSoon, record.id.account), time)) }
            if case .noChangeNotification = policy.rule { times.append((.notice(.unchanged, record.id.account), time)) }
        }
        return Dictionary(times, uniquingKeysWith: min)
    }
}
