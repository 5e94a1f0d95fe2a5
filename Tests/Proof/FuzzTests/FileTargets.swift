import Foundation
import Keyring

@testable import Audit

@testable import AuditRecords

@testable import AuditTrail

@testable import Crypto

@testable import State

/// Fuzz targets for on-disk formats. The fuzzer cannot encrypt or sign, so each input is also used as the plaintext of
/// a file written with the correct key.
extension FuzzTarget {
    private static let keyring = Keyring.forTesting()
    private static let position = MachinePosition.initial.snapshotPosition
    private static let scope = ARNScope(partition: "aws", region: "us-east-1")

    private static var rows: [UInt8] {
        var frame: [UInt8] = []
        let identity =
            StateStore.identity(clusterID: keyring.clusterID, scope: scope) + [
                ("format", "\(FeatureLevel.newest.format)")
            ]
        for (key, value) in identity.sorted(by: { $0.0 < $1.0 }) {
            SnapshotRow.append(table: 1, key: key.utf8.span.bytes, value: value.utf8.span.bytes, to: &frame)
        }
        return frame
    }

    private static func image(of rows: [UInt8]) throws -> [UInt8] {
        var image: [UInt8] = []
        let writer = try SnapshotWriter(
            to: SnapshotStream { image += $0 }, keyring: keyring, scope: scope, position: position, level: .newest,
            tables: ["secrets", TableDescription.meta.name], attachment: [], isCancelled: { false })
        try SnapshotRow.forEach(in: rows.span.bytes) { table, key, value in
            try writer.add(table: table % 2, key: key, value: value)
        }
        _ = try writer.finish()
        return image
    }

    private static func isSnapshot(_ bytes: [UInt8]) -> Bool {
        let path = NSTemporaryDirectory() + "/fuzz-snapshot-\(getpid())"
        guard (try? Data(bytes).write(to: URL(filePath: path))) != nil else {
            preconditionFailure("cannot write the temporary snapshot file")
        }
        defer { unlink(path) }
        return (try? Backup.keyrings(path: path)) != nil
            || (try? SnapshotReader(path: path, keyring: keyring).readRows { _, _, _ in }) != nil
    }

    static let snapshots = FuzzTarget(
        "snapshots",
        seeds: [rows, (try? image(of: rows)) ?? [], Array("conclave-backup-1\n\0\0\0\u{13}conclave-keyring-1\n".utf8)]
    ) { input in
        _ = (try? SnapshotFormat.decodeTables(input.span.bytes), try? SnapshotTrailer(decoding: input.span.bytes))
        _ = try? SealedKeyring(input, from: "input")
        return isSnapshot(input) || (try? image(of: input)).map(isSnapshot) == true
    }

    private static let chainKey = HMACKey([UInt8](repeating: 7, count: 32).span.bytes)

    private static var record: [UInt8] {
        var fields = AuditFields(.write, operation: "PutSecretValue", of: "secretsmanager", ["a": "b"])
        var bytes = [UInt8]()
        fields.add(.resource, "arn:aws:secretsmanager:us-east-1:111122223333:secret:a-AbCdEf")
        for field in [AuditField.secret, .sessionStart, .role, .issuedKey, .versionWritten, .label, .denied] {
            fields.add(field, "1")
        }
        AuditRecord(fields.with(.ok), at: 1, requestID: AuditID(high: 1, low: 2)).write(to: &bytes)
        return Array(bytes.dropFirst(4))
    }

    private static func trailFile(of records: [[UInt8]]) -> [UInt8] {
        var bytes = FileContent.header(after: .empty)
        var head = ChainHead.empty
        for record in records {
            head = record.withUnsafeBytes { AuditTrail.RecordFrame.write($0, after: head, chainKey, to: &bytes) }
        }
        return bytes
    }

    /// Parses the file in the ways that a restart, compression and an export do.
    private static func isTrailFile(_ bytes: [UInt8]) -> Bool {
        let end = FileContent(file: TrailFile(firstRecord: 1, lastRecord: .max), bytes: bytes).recoverHead(
            anchoredCount: 1, chainKey
        )
        .head
        let content = FileContent(file: TrailFile(firstRecord: 1, lastRecord: end.count), bytes: bytes)
        precondition(FileSummary(of: content, compressedByteCount: 0, at: 0, chainKey).describes(content, chainKey))
        return content.withReadableFrames(chainKey) { frames, _ in
            let good = frames.filter { $0.isAuthentic(chainKey) }
            precondition(
                good.last?.head.count ?? 0 == end.count, "a search must find the record from which the chain continues")
            for frame in good {
                let fields = AuditFields(bytes: Array(frame.record.dropFirst(AuditRecord.headerByteCount)))
                let entry = AuditEntry(
                    node: 1, head: frame.head, record: AuditRecord(fields, at: frame.time, requestID: frame.requestID))
                let event = CloudTrailEvent(entry, region: "us-east-1")
                _ = (event.json, event.eventBridgeEvents)
            }
            return !good.isEmpty
        }
    }

    private static var trailFiles: [[UInt8]] {
        let plain = trailFile(of: [record, record, record])
        // A zlib header and one stored block (RFC 1951, 3.2.4).
        let (low, high) = (UInt8(plain.count & 0xFF), UInt8(plain.count >> 8))
        let zlib: [UInt8] = [0x78, 0x01, 0x01, low, high, ~low, ~high] + plain
        let zstd = plain.withUnsafeBytes { TrailCompression.compress($0) }
        return [record, plain, zlib, zstd ?? []]
    }

    static let auditFiles = FuzzTarget("audit-files", seeds: trailFiles) { input in
        _ = FileSummary(decoding: input, for: TrailFile(firstRecord: 1, lastRecord: 1), chainKey)
        let files =
            [input, trailFile(of: [input])]
            + [TrailCompression.zlib, .zstd].map { $0.decompress(input, byteCountMax: 8_192) }
        return files.map(isTrailFile).contains(true)
    }
}
