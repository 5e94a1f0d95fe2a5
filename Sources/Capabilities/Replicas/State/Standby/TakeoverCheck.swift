package import ByteCodec
package import LMDB
package import State

/// Records whether a standby region has confirmed, since a node last started, that it has not taken over. It uses log
/// indices, so it depends on no clock. Sealed, in the table `regions`.
package struct TakeoverCheck: Equatable, Sendable {
    /// The log index of the latest ``StandbyRotationCommand/requestTakeoverCheck``, or sign of a takeover.
    package var requestedIndex: UInt64 = 0
    /// The latest request that preceded a confirmation.
    package var confirmedIndex: UInt64 = 0
    /// Whether the region has taken over, and has not confirmed since that all its claims have arrived.
    package var hasTakenOver = false
    /// The resource that the region claimed last. Its role shows a takeover to `apply`, which has no index. Stored in
    /// format 2, since ``FeatureLevel/v0_12``.
    var lastClaimedNumber: UInt64?
}

extension TakeoverCheck: RegionRow {
    package static let prefix: [UInt8] = [27]

    package static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard format == 1 || format == 2 else { throw .unknownValue }
        self.init(
            requestedIndex: try reader.number(), confirmedIndex: try reader.number(),
            hasTakenOver: try reader.flag(), lastClaimedNumber: format == 2 ? try reader.number(UInt64.self) : nil)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(lastClaimedNumber == nil ? 1 : 2))
        bytes.write(requestedIndex)
        bytes.write(confirmedIndex)
        bytes.write(hasTakenOver)
        if let lastClaimedNumber { bytes.write(lastClaimedNumber) }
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

    /// Whether this region may hold replicas under a rule of `region`.
    package func isStandby(of region: String) throws -> Bool {
        try store.environment.read { txn in
            if try store.contains(KeyReport.key(.incoming, of: region), in: txn) { return true }
            return try !record(.incoming, of: region, in: txn).rules.isEmpty
        }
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
