import Files
import Keyring

/// Writes one image: attachment, names of the tables, rows, trailer. Holds one frame at a time. Belongs to one thread.
final class SnapshotWriter {
    private let output: any SnapshotDestination
    private var sealer: SnapshotSealer
    private let head: SnapshotHead
    private let tables: [String]
    private var trailer: SnapshotTrailer
    private var frame: [UInt8] = []
    private let isCancelled: () -> Bool

    /// Writes header, attachment and names.
    ///
    /// - Parameters:
    ///   - level: The state's.
    ///   - tables: Those that rows are added of, in their order; at the level of release 0.1, ``SnapshotFormat/tablesOfFirst``.
    ///   - isCancelled: Asked before each frame.
    init(
        to output: any SnapshotDestination, keyring: Keyring, scope: ARNScope, position: SnapshotPosition, level: FeatureLevel = .v0_1,
        tables: [String] = SnapshotFormat.tablesOfFirst, attachment: [UInt8], isCancelled: @escaping () -> Bool
    ) throws(SnapshotError) {
        precondition(attachment.count <= StateLimits.snapshotAttachmentBytesMax, "an attachment is a page of metadata")
        var header = SnapshotHeader(position: position, clusterID: keyring.clusterID, scope: scope, keyTerm: 0, salt: [], level: level)
        sealer = keyring.sealSnapshot { term, salt in
            header.keyTerm = term
            header.salt = salt
            return header.encode()
        }
        head = SnapshotHead(header: header, attachment: attachment)
        self.tables = tables
        trailer = SnapshotTrailer(tableCount: tables.count, stateHash: position.stateHash)
        self.isCancelled = isCancelled
        self.output = output
        do throws(FileFailure) {
            try output.write(sealer.header)
        } catch {
            throw .file(error)
        }
        try write(attachment, isLast: false)
        if level > .v0_1 { try write(SnapshotFormat.encode(tables: tables), isLast: false) }
        frame.reserveCapacity(SnapshotFormat.frameByteCountMax)
    }

    /// Adds a row: tables and keys in their order.
    ///
    /// - Parameter table: Place of the table among those that were named.
    func add(table: Int, key: RawSpan, value: RawSpan) throws(SnapshotError) {
        guard SnapshotRow.prefixByteCount + key.byteCount + value.byteCount <= SnapshotFormat.rowByteCountMax else {
            throw .contradictory("a row of the table '\(tables[table])' is longer than any row can be")
        }
        SnapshotRow.append(table: table, key: key, value: value, to: &frame)
        trailer.count(table: table, key: key, value: value)
        if frame.count >= SnapshotFormat.frameByteCount { try flush() }
    }

    /// Writes what is left and the trailer, and publishes the image.
    func finish() throws(SnapshotError) -> SnapshotSummary {
        if !frame.isEmpty { try flush() }
        try write(trailer.encode(), isLast: true)
        do throws(FileFailure) {
            let hash = try output.publish()
            return SnapshotSummary(head: head, tables: tables, trailer: trailer, fileByteCount: output.byteCount, contentHash: hash)
        } catch {
            throw .file(error)
        }
    }

    private func flush() throws(SnapshotError) {
        try write(frame, isLast: false)
        frame.removeAll(keepingCapacity: true)
    }

    private func write(_ plaintext: [UInt8], isLast: Bool) throws(SnapshotError) {
        guard !isCancelled() else { throw .cancelled }
        let sealedByteCount = plaintext.count + SnapshotOpener.overheadByteCount
        var bytes = SnapshotFormat.framePrefix(sealedByteCount: sealedByteCount, isLast: isLast)
        bytes.reserveCapacity(bytes.count + sealedByteCount)
        sealer.seal(plaintext.span.bytes, isLast: isLast, appendingTo: &bytes)
        do throws(FileFailure) {
            try output.write(bytes)
        } catch {
            throw .file(error)
        }
    }
}
