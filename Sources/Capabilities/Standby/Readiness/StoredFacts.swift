internal import ByteCodec
internal import LMDB
package import Replicas
package import State

/// The JSON of ``RegionFacts``, and when this cluster stored it. Sealed, in the table `regions`.
package struct StoredFacts: Equatable, Sendable {
    /// Unchanged facts are stored and sent again at this age.
    package static let refreshSeconds: Int64 = 60
    /// Older facts no longer show that a standby is ready.
    package static let staleSeconds: Int64 = 150
    private static let format: UInt8 = 1

    var storedAt: Timestamp
    package var json: [UInt8]

    package var facts: RegionFacts? { RegionFacts(json: json) }

    package func ageSeconds(at now: Timestamp) -> Int64 {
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

extension StandbyQueries {
    package func storedFacts(_ author: FactsAuthor, of region: String) throws -> StoredFacts? {
        try store.environment.read { txn in try store.replicas.regionRows(prefix: author.rowKey(of: region), in: txn) }
            .first.map { row in
                try store.decode(store.tables.regions) { try StoredFacts(decoding: row.plaintext.span.bytes) }
            }
    }

    /// The regions that are a standby of this one, or whose standby this one is.
    package func peers() throws -> [String] {
        Set(try (records(.outgoing) + records(.incoming)).map(\.region)).sorted()
    }
}
