internal import LMDB
internal import ParameterStore
package import Replicas
internal import Secrets
internal import State

extension StandbyQueries {
    private struct NameGroup: Hashable {
        let account: AccountID
        let prefix: String
    }

    /// The rows that one transaction reads, so that a scan does not keep LMDB from reusing pages.
    private static let scanPageSize = 1_024

    /// Counts this region's secrets and parameters that the record's region does not get. Unless there is no rule, or
    /// one covers everything, it reads all of them, so call it off the event loop.
    package func uncoveredResources(by record: StandbyRecord) throws -> RegionFacts.Uncovered {
        let enrolledRules = record.hasSkippedBackfill ? [] : record.rules
        guard !record.rules.isEmpty, !enrolledRules.contains(StandbyRule(account: nil, prefix: "")) else {
            return RegionFacts.Uncovered()
        }
        var counts: [NameGroup: Int] = [:]
        for kind in [ReplicatedResource.Kind.secret, .parameter] {
            var cursor: [UInt8]?
            repeat {
                cursor = try store.environment.read { txn in
                    let page = try namePage(of: kind, after: cursor, in: txn)
                    for row in page.rows where !enrolledRules.contains(where: row.isCovered) {
                        let replication =
                            try store.replicas.replication(of: row.number, in: txn) ?? .primary([], former: nil)
                        let isReplicated = replication.replicas.contains { $0.region == record.region }
                        guard replication.primaryRegion == nil, !isReplicated else { continue }
                        counts[NameGroup(account: row.account, prefix: Self.firstSegment(of: row.name)), default: 0] +=
                            1
                    }
                    return page.next
                }
            } while cursor != nil
        }
        let groups = counts.map {
            RegionFacts.Uncovered.Group(account: $0.key.account.description, prefix: $0.key.prefix, count: $0.value)
        }.sorted { ($1.count, $0.account, $0.prefix) < ($0.count, $1.account, $1.prefix) }
        return RegionFacts.Uncovered(
            count: counts.values.reduce(0, +), groups: Array(groups.prefix(RegionFacts.listedMax)))
    }

    /// Returns the rules that cover no secret or parameter. It may read all of them, so call it off the event loop.
    package func unmatchedRules(among rules: [StandbyRule]) throws -> [StandbyRule] {
        var unmatched = rules
        for kind in [ReplicatedResource.Kind.secret, .parameter] where !unmatched.isEmpty {
            var cursor: [UInt8]?
            repeat {
                let page = try store.environment.read { txn in try namePage(of: kind, after: cursor, in: txn) }
                for row in page.rows { unmatched.removeAll(where: row.isCovered) }
                cursor = page.next
            } while cursor != nil && !unmatched.isEmpty
        }
        return unmatched
    }

    private struct NameRow {
        let kind: ReplicatedResource.Kind
        let account: AccountID
        let name: String
        let number: UInt64

        func isCovered(by rule: StandbyRule) -> Bool { rule.covers(kind, named: name, in: account) }
    }

    /// Leaves out secrets that are scheduled for deletion. `next` is nil on the last page.
    private func namePage(of kind: ReplicatedResource.Kind, after key: [UInt8]?, in txn: borrowing ReadTransaction)
        throws -> (rows: [NameRow], next: [UInt8]?)
    {
        guard kind == .secret else {
            let page = try store.parameters.list(after: key, limit: Self.scanPageSize, in: txn)
            return (
                page.map { NameRow(kind: kind, account: $0.id.account, name: $0.id.name.path, number: $0.number) },
                page.count == Self.scanPageSize ? page.last?.key : nil
            )
        }
        let keys = try store.replicas.secretRowKeys(after: key, limit: Self.scanPageSize, in: txn)
        var rows: [NameRow] = []
        for key in keys {
            guard let secret = try store.secrets.record(row: key, in: txn), secret.deletion == nil else { continue }
            rows.append(
                NameRow(kind: kind, account: secret.account, name: secret.key.name.rawValue, number: secret.number))
        }
        return (rows, keys.count == Self.scanPageSize ? keys.last : nil)
    }

    /// The result is a valid prefix for a rule.
    private static func firstSegment(of name: String) -> String {
        let start = name.dropFirst().firstIndex(of: "/").map { name[...$0] } ?? name[...]
        return String(start.prefix(StandbyRule.prefixBytesMax))
    }
}
