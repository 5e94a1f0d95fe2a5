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

    /// False if the version is definitely not among them. True may be a false positive.
    func mayContain(_ id: VersionID) -> Bool {
        guard count > 0 else { return false }
        let mark = id.mark
        return switch self {
        case .inRecord(let versions): versions.contains { $0.mark == mark }
        case .separateRows(let index): index.mayContain(mark)
        }
    }
}

/// Locates the versions that have their own rows. Entries are sorted by row number, and each is encoded as `mark (2
/// bytes) | row number minus the previous row number | row number minus the value number`.
///
/// Every write of the secret copies the index, so it is compact and is kept in its encoded form.
package struct VersionIndex: Equatable, Sendable {
    struct Entry: Equatable {
        /// The upper half of ``VersionID/mark``, a short hash of the ID. A lookup by ID decrypts only rows whose mark
        /// matches.
        var mark: UInt16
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

    private static func write(_ entry: Entry, after last: inout UInt64, to writer: inout some ByteWriter) {
        writer.write(entry.mark)
        writer.write(count: Int(entry.rowNumber - last))
        writer.write(count: Int(entry.rowNumber - entry.valueNumber))
        last = entry.rowNumber
    }

    func mayContain(_ mark: UInt32) -> Bool {
        bytes.withUnsafeBytes { bytes in
            let high = UInt8(mark >> 24)
            let low = UInt8(truncatingIfNeeded: mark >> 16)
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
            var last: UInt64 = 0
            while !reader.isAtEnd { entries.append(try reader.versionIndexEntry(after: &last)) }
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
            var last = lastRowNumber
            writer.write(count: count + 1)
            writer.write(raw: bytes)
            return Self.write(version.indexEntry, after: &last, to: &writer)
        }
        let all = entries + versions.lazy.filter { !$0.isLabelled }.map(\.indexEntry)
        VersionIndex(all.sorted { $0.rowNumber < $1.rowNumber }).encode(to: &writer)
    }

    private func encode(to writer: inout some ByteWriter) {
        writer.write(count: count)
        writer.write(raw: bytes)
    }

    fileprivate init(decoding reader: inout ByteReader) throws(DecodingFailure) {
        count = try reader.count(max: StateLimits.versionsPerSecretMax)
        guard count > 0 else { return }
        var ahead = reader
        for _ in 0..<count { _ = try ahead.versionIndexEntry(after: &lastRowNumber) }
        bytes = try reader.bytes(until: ahead)
    }
}

extension SecretVersion {
    fileprivate var indexEntry: VersionIndex.Entry {
        guard let rowNumber else {
            preconditionFailure("an unlabelled version must have a row before its secret is written")
        }
        return VersionIndex.Entry(mark: UInt16(id.mark >> 16), rowNumber: rowNumber, valueNumber: valueNumber)
    }
}

extension ByteReader {
    mutating func versionIndex() throws(DecodingFailure) -> VersionIndex { try VersionIndex(decoding: &self) }

    fileprivate mutating func versionIndexEntry(after last: inout UInt64) throws(DecodingFailure) -> VersionIndex.Entry
    {
        let mark: UInt16 = try number()
        let rowDelta = UInt64(try longCount())
        let valueDelta = UInt64(try longCount())
        guard rowDelta > 0, valueDelta > 0, valueDelta <= last + rowDelta else { throw .unknownValue }
        last += rowDelta
        return VersionIndex.Entry(mark: mark, rowNumber: last, valueNumber: last - valueDelta)
    }
}
