package import ByteCodec
package import State

/// The JSON of a region's `RegionFacts`, which the module `Standby` decodes, and when this cluster stored it.
package struct StoredFacts: Equatable, Sendable {
    /// Which region wrote the facts. Raw values are stored in keys.
    package enum Author: UInt8, CaseIterable {
        case local = 1
        case remote = 2
    }

    package static let byteCountMax = 128 << 10
    /// Unchanged facts are stored and sent again at this age.
    package static let refreshSeconds: Int64 = 60
    /// Older facts no longer show that a standby is ready.
    package static let staleSeconds: Int64 = 150
    private static let format: UInt8 = 1

    package var storedAt: Timestamp
    package var json: [UInt8]

    package init(storedAt: Timestamp, json: [UInt8]) {
        self.storedAt = storedAt
        self.json = json
    }

    package func ageSeconds(at now: Timestamp) -> Int64 {
        max(0, now.millisecondsSince1970 - storedAt.millisecondsSince1970) / 1_000
    }
}

extension StoredFacts: RegionRow {
    package static let prefix: [UInt8] = [26]

    package static func key(_ author: Author, of region: String) -> RowKey<Self> {
        makeKey {
            $0.write(author.rawValue)
            $0.write(region)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(storedAt: try reader.timestamp(), json: try reader.field(max: Self.byteCountMax))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(storedAt)
        bytes.write(field: json)
    }
}

extension StandbyQueries {
    /// The regions that are a standby of this one, or whose standby this one is.
    package func peers() throws -> [String] {
        Set(try (records(.outgoing) + records(.incoming)).map(\.region)).sorted()
    }
}
