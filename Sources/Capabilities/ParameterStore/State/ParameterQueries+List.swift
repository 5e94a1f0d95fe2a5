package import API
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
    package func list(
        of account: AccountID, startingWith prefix: String, after cursor: String?, limit: Int, through items: ItemGate
    ) throws
        -> (items: [ListedParameter], cursor: String?)
    {
        var scan = try ParameterScan(
            of: .metadata, in: .startingWith([prefix]), account: account, budget: .max, through: items, store)
        let page = try scan.page(after: cursor, limit: limit) { record, _ -> ListedParameter? in
            guard record.id.name.path.hasPrefix(prefix) else { return nil }
            return ListedParameter(
                id: record.id, valueCreatedAt: record.currentVersion.createdAt,
                labels: Dictionary(grouping: record.labels, by: \.version).mapValues { $0.map(\.name) })
        }
        return (page.matches.map(\.item), page.cursor)
    }
}
