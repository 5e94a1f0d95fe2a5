import ByteCodec
package import LMDB
package import State

/// The feature level that a paired region reported in its last greeting. Since ``FeatureLevel/v0_9``.
///
/// The level is kept in the replicated state because any node may change a shared account, while only the leader talks
/// to the region. The row is in the table `regions`, keyed by the region's name.
struct RegionLevel: Equatable {
    private static let format: UInt8 = 1

    var level: FeatureLevel

    static func key(of region: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(18))
            $0.write(region)
        }
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(level.rawValue)
    }
}

extension RegionLevel {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return RegionLevel(level: FeatureLevel(rawValue: try reader.number()))
        }
    }
}

extension ReplicaQueries {
    /// Returns nil if no greeting has been exchanged with the region since this cluster reached ``FeatureLevel/v0_9``.
    package func level(ofRegion name: String) throws -> FeatureLevel? {
        try store.environment.read { txn in try level(ofRegion: name, in: txn) }
    }

    package func level(ofRegion name: String, in txn: borrowing some Transaction & ~Copyable) throws -> FeatureLevel? {
        guard let row = try store.open(store.tables.regions, key: RegionLevel.key(of: name).span.bytes, in: txn) else {
            return nil
        }
        return try store.decode(store.tables.regions) { try RegionLevel(decoding: row.span.bytes) }.level
    }
}

extension Transition {
    mutating func setLevel(_ level: FeatureLevel, ofRegion name: String, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        _ = try requireRegion(name, in: txn)
        try seal(tables.regions, key: RegionLevel.key(of: name).span.bytes, in: &txn) {
            RegionLevel(level: level).encode(to: &$0)
        }
        return .done
    }

    mutating func removeLevel(ofRegion name: String, in txn: inout WriteTransaction) throws {
        let key = RegionLevel.key(of: name)
        guard try tables.regions.raw.contains(key.span.bytes, in: txn) else { return }
        try delete(tables.regions, key: key.span.bytes, in: &txn)
    }
}
