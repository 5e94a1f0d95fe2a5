internal import FoundationEssentials

/// A stored row is corrupt.
package struct UnreadableRow: Error, Equatable, Sendable {
    package let key: [UInt8]
}

/// The key of a row: its record's kind and sort key.
struct RowKey: Hashable, Comparable, Sendable {
    let kind: RowKind
    let sortKey: SortKey

    init(_ record: some IdentityRecord) {
        kind = type(of: record).kind
        sortKey = record.sortKey
    }

    /// - Returns: Nil for a kind that this release does not know.
    init?(_ bytes: [UInt8]) {
        guard let kind = bytes.first.flatMap({ RowKind(rawValue: $0) }) else { return nil }
        self.kind = kind
        sortKey = SortKey(String(decoding: bytes.dropFirst(), as: UTF8.self))
    }

    var bytes: [UInt8] { [kind.rawValue] + sortKey.text.utf8 }

    static func < (left: RowKey, right: RowKey) -> Bool {
        (left.kind.rawValue, left.sortKey) < (right.kind.rawValue, right.sortKey)
    }
}

/// Encodes records as JSON with sorted members, so that all nodes write the same bytes.
///
/// A release skips the members and the kinds of row that it does not know.
enum RowCoding {
    private static let encoder = {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return encoder
    }()
    private static let decoder = JSONDecoder()

    static func encode(_ record: some IdentityRecord) -> [UInt8] {
        do { return Array(try encoder.encode(record)) } catch {
            preconditionFailure("a record holds nothing but texts and whole numbers")
        }
    }

    static func decode<Record: IdentityRecord>(_ type: Record.Type, _ content: [UInt8]) -> Record? {
        // The decoding error is not useful: the row is corrupt, and its key identifies it.
        try? decoder.decode(type, from: Data(content))
    }
}
