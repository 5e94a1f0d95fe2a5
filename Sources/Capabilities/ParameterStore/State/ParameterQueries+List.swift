internal import LMDB
package import State

/// A parameter in a list that another capability asks for.
package struct ListedParameter: Sendable {
    package let id: ParameterID
    /// When the current version was stored.
    package let valueCreatedAt: Timestamp
    /// Labels by version number.
    package let labels: [Int64: [String]]
}

extension ParameterQueries {
    /// Returns one page of an account's parameters in name order, and a cursor unless it is the last.
    ///
    /// - Parameter prefix: The start of their paths, with the leading slash.
    package func list(of account: AccountID, startingWith prefix: String, after cursor: String?, limit: Int) throws
        -> (items: [ListedParameter], cursor: String?)
    {
        var scan = ParameterScan(of: account, after: cursor, budget: .max, in: store)
        return try store.environment.read { txn in
            try scan.page(of: .startingWith([prefix]), limit: limit, in: txn) { record -> ListedParameter? in
                guard record.id.name.path.hasPrefix(prefix) else { return nil }
                return ListedParameter(
                    id: record.id, valueCreatedAt: record.currentVersion.createdAt,
                    labels: Dictionary(grouping: record.labels, by: \.version).mapValues { $0.map(\.name) })
            }
        }
    }
}
