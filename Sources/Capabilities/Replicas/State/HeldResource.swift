import ByteCodec
import Crypto
import LMDB
import State

/// A secret or parameter that another region has taken over from this one, and that was deleted here. It
/// returns only with a rejoin, whose plan names it. Since ``FeatureLevel/v0_11``.
struct HeldResource {
    var region: String
    var promotionEpoch: UInt32
    var resource: ReplicatedResource
}

extension HeldResource: RegionRow {
    static let prefix: [UInt8] = [59, 8]
    private static let format: UInt8 = 1

    static func all(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    var key: RowKey<Self> { RowKey(stored: Self.all(of: region).bytes + resource.digest.encoded) }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        resource = try reader.resource(of: try reader.enumCase())
        region = try reader.regionName()
        promotionEpoch = try reader.number()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(resource.kind.rawValue)
        bytes.write(resource)
        bytes.write(region)
        bytes.write(promotionEpoch)
    }
}

extension ReplicaQueries {
    /// The number of held resources, by the region that has taken them over.
    func heldResourceCounts() throws -> [String: [ReplicatedResource.Kind: Int]] {
        try store.rows(HeldResource.all).reduce(into: [:]) { counts, held in
            counts[held.region, default: [:]][held.resource.kind, default: 0] += 1
        }
    }
}

extension Transition {
    mutating func holdUntilRejoin(_ resource: ReplicatedResource, claim: PrimaryClaim, in txn: inout WriteTransaction)
        throws
    {
        let held = HeldResource(
            region: claim.origin.region, promotionEpoch: claim.origin.promotionEpoch, resource: resource)
        try put(held, at: held.key, in: &txn)
        try expectClaims(from: held.region, in: &txn)
        store.servingCache.invalidate(at: index)
    }

    /// Asks the region for the held resources.
    mutating func releaseHeldResources(of region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11 else { return }
        for held in try store.rows(HeldResource.all(of: region), in: txn) {
            try deleteTombstones(of: held.resource, in: &txn)
            let resource = LocalResource(number: takeResourceNumber(), id: held.resource)
            try enqueueDelivery(region, .resendRequested, of: resource, in: &txn)
        }
        try deleteAll(HeldResource.all(of: region), in: &txn)
    }
}
