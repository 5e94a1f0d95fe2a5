import ByteCodec
import State

/// How a secret's row tracks its unlabelled versions, which are not in ``SecretRecord/versions``. Inline versions are
/// in the order in which they were written; versions with separate rows are in the order in which they lost their
/// labels.
package enum UnlabelledVersions: Equatable, Sendable {
    /// Most of their metadata is inline in the secret's row. This is the layout below ``FeatureLevel/v0_3``, and until
    /// the secret is migrated.
    case inRecord([DeprecatedVersion])
    /// Each has its own ``VersionRow``, which the index locates.
    case separateRows(VersionIndex)

    var count: Int {
        switch self {
        case .inRecord(let versions): versions.count
        case .separateRows(let index): index.count
        }
    }

    /// False if the version is definitely not among the unlabelled versions. True may be a false positive.
    func mayContain(_ id: VersionID) -> Bool {
        guard count > 0 else { return false }
        let idHash = id.mark
        return switch self {
        case .inRecord(let versions): versions.contains { $0.mark == idHash }
        case .separateRows(let index): index.mayContain(idHash)
        }
    }
}

/// Locates the versions that have their own rows. Entries are sorted by row number, and each is encoded as `ID hash
/// prefix (2 bytes) | row number minus the previous row number | row number minus the value number`.
///
/// Every write of the secret copies the index, so it is compact and is kept in its encoded form.
package struct VersionIndex: Equatable, Sendable {
    struct Entry: Equatable {
        /// The upper half of the version ID's short hash (`VersionID.mark`). A lookup by ID decrypts only rows whose
        /// prefix matches.
        var idHashPrefix: UInt16
        /// Key of the ``VersionRow``.
        var rowNumber: UInt64
        /// Key of the value's row.
        var valueNumber: UInt64
    }

    private var bytes: [UInt8] = []
    private(set) var count = 0
    /// The highest row number, or 0 if the index is empty.
    private var lastRowNumber: UInt64 = 0

    package init() {}

    init(_ entries: [Entry]) {
        for entry in entries { Self.write(entry, after: &lastRowNumber, to: &bytes) }
        count = entries.count
    }

    private static func write(_ entry: Entry, after lastRowNumber: inout UInt64, to writer: inout some ByteWriter) {
        writer.write(entry.idHashPrefix)
        writer.write(count: Int(entry.rowNumber - lastRowNumber))
        writer.write(count: Int(entry.rowNumber - entry.valueNumber))
        lastRowNumber = entry.rowNumber
    }

    func mayContain(_ idHash: UInt32) -> Bool {
        bytes.withUnsafeBytes { bytes in
            let high = UInt8(idHash >> 24)
            let low = UInt8(truncatingIfNeeded: idHash >> 16)
            var offset = 0
            while offset < bytes.count {
                if bytes[offset] == high, bytes[offset + 1] == low { return true }
                offset += 2
                for _ in 0..<2 {
                    while bytes[offset] & 0x80 != 0 { offset += 1 }
                    offset += 1
                }
            }
            return false
        }
    }

    var entries: [Entry] {
        let entries = try? ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            var entries: [Entry] = []
            var previousRowNumber: UInt64 = 0
            while !reader.isAtEnd { entries.append(try reader.versionIndexEntry(after: &previousRowNumber)) }
            return entries
        }
        guard let entries else {
            preconditionFailure("a version index that was decoded or encoded here must decode again")
        }
        return entries
    }

    /// Writes the entries, merged with entries for the unlabelled versions in `versions`.
    func encode(with versions: [SecretVersion], to writer: inout some ByteWriter) {
        let loadedCount = versions.count { !$0.isLabelled }
        guard loadedCount > 0 else { return encode(to: &writer) }
        // Fast path: there is nearly always just one, which has just lost its last label.
        if loadedCount == 1, let version = versions.first(where: { !$0.isLabelled }),
            version.indexEntry.rowNumber > lastRowNumber
        {
            var previousRowNumber = lastRowNumber
            writer.write(count: count + 1)
            writer.write(raw: bytes)
            return Self.write(version.indexEntry, after: &previousRowNumber, to: &writer)
        }
        let mergedEntries = entries + versions.lazy.filter { !$0.isLabelled }.map(\.indexEntry)
        VersionIndex(mergedEntries.sorted { $0.rowNumber < $1.rowNumber }).encode(to: &writer)
    }

    private func encode(to writer: inout some ByteWriter) {
        writer.write(count: count)
        writer.write(raw: bytes)
    }

    fileprivate init(decoding reader: inout ByteReader) throws(DecodingFailure) {
        count = try reader.count(max: StateLimits.versionsPerSecretMax)
        guard count > 0 else { return }
        var lookahead = reader
        for _ in 0..<count { _ = try lookahead.versionIndexEntry(after: &lastRowNumber) }
        bytes = try reader.bytes(until: lookahead)
    }
}

extension SecretVersion {
    fileprivate var indexEntry: VersionIndex.Entry {
        guard let rowNumber else {
            preconditionFailure("an unlabelled version must have a row before its secret is written")
        }
        return VersionIndex.Entry(idHashPrefix: UInt16(id.mark >> 16), rowNumber: rowNumber, valueNumber: valueNumber)
    }
}

extension ByteReader {
    mutating func versionIndex() throws(DecodingFailure) -> VersionIndex { try VersionIndex(decoding: &self) }

    fileprivate mutating func versionIndexEntry(after previousRowNumber: inout UInt64) throws(DecodingFailure)
        -> VersionIndex.Entry
    {
        let idHashPrefix: UInt16 = try number()
        let rowDelta = UInt64(try longVarint())
        let valueDelta = UInt64(try longVarint())
        guard rowDelta > 0, valueDelta > 0, valueDelta <= previousRowNumber + rowDelta else { throw .unknownValue }
        previousRowNumber += rowDelta
        return VersionIndex.Entry(
            idHashPrefix: idHashPrefix, rowNumber: previousRowNumber, valueNumber: previousRowNumber - valueDelta)
    }
}
