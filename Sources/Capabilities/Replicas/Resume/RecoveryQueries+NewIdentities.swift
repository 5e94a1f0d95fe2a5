internal import ByteCodec
internal import Identities
internal import Keyring
package import LMDB
internal import State

extension RecoveryQueries {
    /// Returns the ARNs of the identities that were created since a revert was found. No region has received them, so
    /// none can have deleted them.
    package func identitiesCreatedSinceRevert(in txn: borrowing ReadTransaction) throws -> Set<String> {
        guard let revert = try store.revert(in: txn), let fork = try store.timeline(in: txn).parent else { return [] }
        var arns: Set<String> = []
        let table = store.tables.identities
        try table.raw.forEach(in: txn) { key, sealed in
            // The time alone is not enough, since a reverted machine's clock may be behind.
            guard store.keyring.recordRevision(sealed) ?? 0 > fork.index else { return .continue }
            let content = try store.keyring.openRecord(sealed, table: table.name, key: key)
            let rowKey = key.withUnsafeBytes { [UInt8]($0) }
            let account = try store.comparisons.account(inKey: rowKey, of: table.name)
            // A row that is not understood stays among the plan's losses.
            let identity = try? IdentityRowSummary(
                key: Array(rowKey.dropFirst(MemoryLayout<UInt64>.size)), content: content, account: "\(account)",
                partition: store.scope.partition)
            if let identity, identity.createdAt ?? .min >= revert.detectedAt.millisecondsSince1970 / 1_000 {
                arns.insert(identity.arn)
            }
            return .continue
        }
        return arns
    }
}
