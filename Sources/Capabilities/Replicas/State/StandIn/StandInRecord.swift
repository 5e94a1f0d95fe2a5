internal import ByteCodec
internal import LMDB
internal import State

/// What the roles alone do not say about standing in for a region (regions.md R38). Since ``FeatureLevel/v0_13``.
struct StandInRecord: Sendable {
    /// Raw values are stored.
    enum Kind: UInt8 {
        /// This region handed its roles over before it ever took any. A switch-over to it is thus a fail-back.
        case firstPrimary = 1
        /// After a takeover, the operator has removed the last rule, or the pairing. The other region's rules then do not
        /// count, even if it is paired again.
        case ended = 2
        /// The pairing has been removed. Clients may still sign for the region.
        case removed = 3
    }

    var region: String
    var kind: Kind
    /// The takeover of a removed region, which holds again if the same cluster is paired again.
    var takeover: (clusterID: String, promotion: Promotion)?
}

/// Encoded as `format | region | kind | optional (cluster ID | promotion)`.
extension StandInRecord: RegionRow {
    static let prefix: [UInt8] = [59, 16]
    private static let format: UInt8 = 1

    static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(region: try reader.regionName(), kind: try reader.enumCase())
        if try reader.flag() { takeover = (try reader.text(max: StateLimits.clusterIDBytesMax), try reader.read()) }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(region)
        bytes.write(kind.rawValue)
        bytes.write(optional: takeover) {
            $0.write($1.clusterID)
            $0.write($1.promotion)
        }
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

    /// Whether this region may have forgotten its replicas in the other by removing an earlier pairing.
    func mayHaveRemovedPairing(with region: String, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try [.removed, .ended].contains(standInKind(of: region, in: txn))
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
    /// Must be called before the region's rules and accounts are removed.
    mutating func recordRemoval(of record: RegionRecord, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_13 else { return }
        let name = record.region.name
        var standIn = StandInRecord(region: name, kind: .removed)
        if try store.standby.hasTakenPlace(of: name, in: txn), let promotion = record.lastPromotion {
            standIn.takeover = (record.region.clusterID, promotion)
        }
        try put(standIn, at: StandInRecord.key(of: name), in: &txn)
    }

    /// Returns the takeover from a cluster that was removed and is now paired again. Without it, the rules that the
    /// former primary still announces would make this region its standby.
    mutating func resumeTakeover(from region: Region, in txn: inout WriteTransaction) throws -> Promotion? {
        guard let takeover = try store.get(StandInRecord.key(of: region.name), in: txn)?.takeover,
            takeover.clusterID == region.clusterID
        else { return nil }
        try setStandIn(.ended, of: region.name, in: &txn)
        return takeover.promotion
    }

    /// - Parameter kind: Nil deletes the record.
    mutating func setStandIn(_ kind: StandInRecord.Kind?, of region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_13 else { return }
        let key = StandInRecord.key(of: region)
        guard let kind else { return try delete(key, in: &txn) }
        try put(StandInRecord(region: region, kind: kind), at: key, in: &txn)
    }
}
