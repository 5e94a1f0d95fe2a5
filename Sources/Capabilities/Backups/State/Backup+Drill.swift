import ByteCodec
import Crypto
import LMDB
internal import Replicas
internal import Secrets
internal import State

/// The counts from a drill (a test restore).
package struct DrillResult: Equatable, Sendable {
    package var secretCount = 0
    /// The number of values that were decrypted.
    package var valueCount = 0
    /// The number of values that could not be decrypted because their KMS keys were deleted.
    package var lostValueCount = 0
}

/// Thrown when the restored state differs from the saved one.
package struct DrillFailure: Error, CustomStringConvertible {
    package let description: String
}

extension Backup {
    /// Restores the whole cluster into a scratch state, compares all rows with those of the file, and opens every
    /// sealed row and every value.
    ///
    /// - Parameter directory: Where the scratch state is created.
    /// - Parameter reserveByteCount: The disk space that the scratch state must leave free there.
    /// - Throws: ``DrillFailure``, or any error of a restore.
    func drill(in directory: String, keepingFree reserveByteCount: Int, schema: Schema) throws -> (
        result: DrillResult, store: StateStore
    ) {
        let (store, savedSummary) = try StateStore.scratch(
            self, in: directory, keepingFree: reserveByteCount, schema: schema)
        var fileHasher = RowsHasher()
        _ = try readRows { fileHasher.update(table: $0, key: $1, value: $2) }
        guard try rowsHash(of: savedSummary.tables.map(\.name), in: store) == fileHasher.finalize() else {
            throw DrillFailure(
                description:
                    "what was restored of '\(path)' differs from what is in it; keep the file, and save a new one")
        }
        let secretsCheck: TableCheck?
        do { secretsCheck = try store.checkRows()["secrets"] } catch let damage as StateDamage {
            throw DrillFailure(
                description:
                    "'\(path)' holds a damaged state: \(damage.cause); run 'conclave cluster verify', and save a new one"
            )
        }
        let result =
            secretsCheck.map {
                DrillResult(secretCount: $0.rowCount, valueCount: $0.valueCount, lostValueCount: $0.destroyedValueCount)
            }
            ?? DrillResult()
        let counts = ["secrets", "values"].map { name in
            savedSummary.tables.first { $0.name == name }.map { Int($0.rowCount) } ?? 0
        }
        let valueCount = try result.valueCount + result.lostValueCount + openReplacedValues(in: store)
        guard counts == [result.secretCount, valueCount] else {
            throw DrillFailure(
                description:
                    "'\(path)' has \(counts[0]) secrets with \(counts[1]) values, and a restore \(result.secretCount) with \(valueCount)"
            )
        }
        return (result, store)
    }

    /// Decrypts the values of the secrets that another region has replaced, and that are kept for recovery.
    ///
    /// - Returns: Their number, including those whose KMS key is deleted.
    private func openReplacedValues(in store: StateStore) throws -> Int {
        try store.replicas.replacedSecrets().reduce(0) { count, replaced in
            let secret = try store.environment.read { try store.secrets.loadWholeSecret(replaced.record, in: $0) }
            try secret.forEachPlaintext(with: store.keyring) { _, _ in }
            return count + secret.record.versions.count
        }
    }

    private func rowsHash(of names: [String], in store: StateStore) throws -> Digest {
        var hasher = RowsHasher()
        try store.environment.read { txn in
            for (number, name) in names.enumerated() {
                try store.tables.all.first { $0.name == name }?.raw.forEach(in: txn) { key, value in
                    hasher.update(table: number, key: key, value: value)
                    return .continue
                }
            }
        }
        return hasher.finalize()
    }
}

/// Computes SHA-256 over rows in their snapshot encoding.
private struct RowsHasher: ~Copyable {
    private var hasher = SHA256Hasher()

    mutating func update(table: Int, key: RawSpan, value: RawSpan) {
        var row = [UInt8](capacity: SnapshotRow.prefixByteCount + key.byteCount + value.byteCount)
        SnapshotRow.append(table: table, key: key, value: value, to: &row)
        hasher.update(row.span.bytes)
    }

    consuming func finalize() -> Digest { hasher.finalize() }
}
