internal import ByteCodec
internal import LMDB
internal import State

/// The JSON of ``RegionFacts``, and when this cluster stored it. Sealed, in the table `regions`.
struct StoredFacts: Equatable, Sendable {
    /// The second byte of the row's key, which the other region's name follows.
    enum Author: UInt8, CaseIterable {
        case local = 1
        case remote = 2

        func rowKey(of region: String) -> ShortBytes {
            ShortBytes {
                $0.write(UInt8(26))
                $0.write(rawValue)
                $0.write(region)
            }
        }
    }

    /// Unchanged facts are stored and sent again at this age.
    static let refreshSeconds: Int64 = 60
    /// Older facts no longer show that a standby is ready.
    static let staleSeconds: Int64 = 150
    private static let format: UInt8 = 1

    var storedAt: Timestamp
    var json: [UInt8]

    var facts: RegionFacts? { RegionFacts(json: json) }

    func ageSeconds(at now: Timestamp) -> Int64 {
        max(0, now.millisecondsSince1970 - storedAt.millisecondsSince1970) / 1_000
    }

    func encode(to writer: inout [UInt8]) {
        writer.write(Self.format)
        writer.write(storedAt)
        writer.write(field: json)
    }
}

extension StoredFacts {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return StoredFacts(storedAt: try reader.timestamp(), json: try reader.field(max: RegionFacts.byteCountMax))
        }
    }
}

extension StateStore {
    func storedFacts(_ author: StoredFacts.Author, of region: String) throws -> StoredFacts? {
        try environment.read { txn in try regionRows(prefix: author.rowKey(of: region), in: txn) }.first.map { row in
            try decode(tables.regions) { try StoredFacts(decoding: row.plaintext.span.bytes) }
        }
    }

    /// The regions that are a standby of this one, or whose standby this one is.
    func standbyPeers() throws -> [String] {
        Set(try (standbyRecords(.outgoing) + standbyRecords(.incoming)).map(\.region)).sorted()
    }
}
