internal import FoundationEssentials

/// A stored row that is not what was written.
package struct UnreadableRow: Error, Equatable, Sendable {
    package let key: [UInt8]
}

/// The key of a row: the kind of its record, and the record's place.
struct RowKey: Hashable, Comparable, Sendable {
    let kind: RowKind
    let place: Place

    init(_ record: some IdentityRecord) {
        kind = type(of: record).kind
        place = record.place
    }

    /// - Returns: Nil for a kind that this release does not know.
    init?(_ bytes: [UInt8]) {
        guard let kind = bytes.first.flatMap({ RowKind(rawValue: $0) }) else { return nil }
        self.kind = kind
        place = Place(String(decoding: bytes.dropFirst(), as: UTF8.self))
    }

    var bytes: [UInt8] { [kind.rawValue] + place.text.utf8 }

    static func < (left: RowKey, right: RowKey) -> Bool { (left.kind.rawValue, left.place) < (right.kind.rawValue, right.place) }
}

/// Records as JSON with sorted members, so that nodes write the same bytes.
enum RowCoding {
    private static let encoder = {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return encoder
    }()
    private static let decoder = JSONDecoder()

    static func encode(_ record: some IdentityRecord) -> [UInt8] {
        do { return Array(try encoder.encode(record)) } catch { preconditionFailure("a record holds nothing but texts and whole numbers") }
    }

    static func decode<Record: IdentityRecord>(_ type: Record.Type, _ content: [UInt8]) -> Record? {
        // What is wrong with the JSON helps nobody: the row is damaged, and its key says which.
        try? decoder.decode(type, from: Data(content))
    }
}
