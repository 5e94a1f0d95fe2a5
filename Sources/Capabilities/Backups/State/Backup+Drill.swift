import ByteCodec
import Crypto
import LMDB
internal import State

/// The counts from a drill (a test restore).
package struct DrillResult: Equatable, Sendable {
    package var secrets = 0
    /// The number of values that were decrypted.
    package var values = 0
    /// The number of values that could not be decrypted because their KMS keys were deleted.
    package var lostValues = 0
}

/// Thrown when the restored state differs from the saved one.
package struct DrillFailure: Error, CustomStringConvertible {
    package let description: String
}

extension Backup {
    /// Restores the whole cluster into a scratch state, compares all rows with those of the file, and opens every
    /// sealed row and every value.
    ///
    /// - Parameters: The same as for ``StateStore/scratch(_:in:sparing:schema:)``.
    /// - Throws: ``DrillFailure``, or any error of a restore.
    func drill(in directory: String, sparing spareByteCount: Int, schema: Schema) throws -> DrillResult {
        let (store, saved) = try StateStore.scratch(self, in: directory, keepingFree: spareByteCount, schema: schema)
        var file = RowsHasher()
        _ = try readRows { file.update(table: $0, key: $1, value: $2) }
        guard try store.rowsHash(of: saved.tables.map(\.name)) == file.finalize() else {
            throw DrillFailure(
                description:
                    "what was restored of '\(path)' differs from what is in it; keep the file, and save a new one")
        }
        let secrets: TableCheck?
        do { secrets = try store.checkRows()["secrets"] } catch let damage as StateDamage {
            throw DrillFailure(
                description:
                    "'\(path)' holds a damaged state: \(damage.cause); run 'conclave cluster verify', and save a new one"
            )
        }
        let result =
            secrets.map { DrillResult(secrets: $0.rowCount, values: $0.valueCount, lostValues: $0.lostValueCount) }
            ?? DrillResult()
        let counts = ["secrets", "values"].map { name in
            saved.tables.first { $0.name == name }.map { Int($0.rowCount) } ?? 0
        }
        guard counts == [result.secrets, result.values + result.lostValues] else {
            throw DrillFailure(
                description:
                    "'\(path)' has \(counts[0]) secrets with \(counts[1]) values, and a restore \(result.secrets) with \(result.values)"
            )
        }
        return result
    }
}

extension StateStore {
    fileprivate func rowsHash(of names: [String]) throws -> Digest {
        var hasher = RowsHasher()
        try environment.read { txn in
            for (number, name) in names.enumerated() {
                try tables.all.first { $0.name == name }?.raw.forEach(in: txn) { key, value in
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
