package import ByteCodec
package import LMDB
internal import State

/// Records whether a standby region has confirmed, since a node last started, that it has not taken over. It uses log
/// indices, so it depends on no clock. Sealed, in the table `regions`.
package struct TakeoverCheck: Equatable, Sendable {
    private static let format: UInt8 = 1

    /// The log index of the latest ``StandbyRotationCommand/requestTakeoverCheck``.
    package var requestedIndex: UInt64 = 0
    /// The latest request that preceded a confirmation.
    package var confirmedIndex: UInt64 = 0
    /// Whether the region's latest answer was that it has taken over.
    package var hasTakenOver = false

    package static func key(of region: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(27))
            $0.write(region)
        }
    }

    package func encode(to writer: inout [UInt8]) {
        writer.write(Self.format)
        writer.write(requestedIndex)
        writer.write(confirmedIndex)
        writer.write(hasTakenOver)
    }
}

extension TakeoverCheck {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return TakeoverCheck(
                requestedIndex: try reader.number(), confirmedIndex: try reader.number(),
                hasTakenOver: try reader.flag())
        }
    }
}

extension StandbyQueries {
    /// The regions that may hold replicas under a rule. Those replicas outlive their rule, and so does the key report.
    package func regionsWithRuleReplicas(in txn: borrowing some Transaction & ~Copyable) throws -> [String] {
        var names = try records(.outgoing, in: txn).map(\.region)
        for name in try store.replicas.regions(in: txn).map(\.region.name) where !names.contains(name) {
            if try store.tables.regions.raw.contains(KeyReport.rowKey(.outgoing, of: name).span.bytes, in: txn) {
                names.append(name)
            }
        }
        return names
    }

    package func takeoverCheck(with region: String) throws -> TakeoverCheck {
        try store.environment.read { txn in try takeoverCheck(with: region, in: txn) }
    }

    package func takeoverCheck(with region: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> TakeoverCheck
    {
        guard let row = try store.open(store.tables.regions, key: TakeoverCheck.key(of: region).span.bytes, in: txn)
        else {
            return TakeoverCheck()
        }
        return try store.decode(store.tables.regions) { try TakeoverCheck(decoding: row.span.bytes) }
    }
}
