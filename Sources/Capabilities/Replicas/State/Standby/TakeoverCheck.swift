package import ByteCodec
package import LMDB
package import State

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
}

extension TakeoverCheck: RegionRow {
    package static let prefix: [UInt8] = [27]

    package static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            requestedIndex: try reader.number(), confirmedIndex: try reader.number(),
            hasTakenOver: try reader.flag())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(requestedIndex)
        bytes.write(confirmedIndex)
        bytes.write(hasTakenOver)
    }
}

extension StandbyQueries {
    /// The regions that may hold replicas under a rule. Those replicas outlive their rule, and so does the key report.
    package func regionsWithRuleReplicas(in txn: borrowing some Transaction & ~Copyable) throws -> [String] {
        var names = try records(.outgoing, in: txn).map(\.region)
        for name in try store.replicas.regions(in: txn).map(\.region.name) where !names.contains(name) {
            if try store.contains(KeyReport.key(.outgoing, of: name), in: txn) { names.append(name) }
        }
        return names
    }

    package func takeoverCheck(with region: String) throws -> TakeoverCheck {
        try store.environment.read { txn in try takeoverCheck(with: region, in: txn) }
    }

    package func takeoverCheck(with region: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> TakeoverCheck
    {
        try store.get(TakeoverCheck.key(of: region), in: txn) ?? TakeoverCheck()
    }
}
