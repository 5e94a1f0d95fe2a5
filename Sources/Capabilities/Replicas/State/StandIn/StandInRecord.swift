internal import ByteCodec
internal import LMDB
internal import State

/// What the roles alone do not say about standing in for a region (regions.md R38). Since ``FeatureLevel/v0_13``.
struct StandInRecord: Equatable, Sendable {
    /// Raw values are stored.
    enum Kind: UInt8 {
        /// This region handed its roles over before it ever took any. A switch-over to it is thus a fail-back.
        case firstPrimary = 1
        /// The operator has removed the last rule after a takeover, so the other region's rules no longer count either.
        case ended = 2
        /// The pairing has been removed. Clients may still sign for the region.
        case removed = 3
    }

    var region: String
    var kind: Kind
}

/// Encoded as `format | region | kind`.
extension StandInRecord: RegionRow {
    static let prefix: [UInt8] = [59, 16]
    private static let format: UInt8 = 1

    static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(region: try reader.regionName(), kind: try reader.enumCase())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(region)
        bytes.write(kind.rawValue)
    }
}

extension StandbyQueries {
    /// Whether this region has taken over from the other, by anything but a fail-back.
    package func hasTakenPlace(of region: String) throws -> Bool {
        try store.environment.read { txn in try hasTakenPlace(of: region, in: txn) }
    }

    func hasTakenPlace(of region: String, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try isPromoted(from: region, in: txn) && standInKind(of: region, in: txn) != .firstPrimary
    }

    func standInKind(of region: String, in txn: borrowing some Transaction & ~Copyable) throws -> StandInRecord.Kind? {
        try store.get(StandInRecord.key(of: region), in: txn)?.kind
    }

    /// Returns the regions that are or were paired with this one.
    package func partnerRegions() throws -> [String] {
        Set(try store.replicas.regions().map(\.region.name) + store.rows(StandInRecord.all).map(\.region)).sorted()
    }

    package func failoverClients(servedBy server: StoredFacts.Author, of region: String) throws -> FailoverClients {
        try store.get(FailoverClients.key(servedBy: server, of: region)) ?? FailoverClients()
    }
}

extension Transition {
    /// - Parameter kind: Nil deletes the record.
    mutating func setStandIn(_ kind: StandInRecord.Kind?, of region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_13 else { return }
        let key = StandInRecord.key(of: region)
        guard let kind else { return try delete(key, in: &txn) }
        try put(StandInRecord(region: region, kind: kind), at: key, in: &txn)
    }
}
