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

extension ReplicaQueries {
    /// The number of held resources, by the region that has taken them over.
    func heldResourceCounts() throws -> [String: [ReplicatedResource.Kind: Int]] {
        try store.environment.read { txn in try heldResources(of: nil, in: txn) }.reduce(into: [:]) { counts, held in
            counts[held.region, default: [:]][held.resource.kind, default: 0] += 1
        }
    }

    func heldResources(of region: String?, in txn: borrowing some Transaction & ~Copyable) throws -> [HeldResource] {
        try store.sharedAccounts.recoveryRows(RecoveryRow.heldResource.key(name: region), in: txn) {
            reader throws(DecodingFailure) in
            guard let kind = ReplicatedResource.Kind(rawValue: try reader.number()) else { throw .unknownValue }
            let resource = try reader.resource(of: kind)
            return HeldResource(
                region: try reader.regionName(), promotionEpoch: try reader.number(), resource: resource)
        }
    }
}

extension Transition {
    mutating func holdUntilRejoin(_ resource: ReplicatedResource, claim: PrimaryClaim, in txn: inout WriteTransaction)
        throws
    {
        let region = claim.origin.region
        var identity = [resource.kind.rawValue]
        identity.write(resource)
        var key = RecoveryRow.heldResource.key(name: region)
        key.write(SHA256.hash(identity.span.bytes))
        try saveRecoveryRow(key, in: &txn) {
            $0.write(raw: identity)
            $0.write(region)
            $0.write(claim.origin.promotionEpoch)
        }
    }

    /// Asks the region for the held resources.
    mutating func releaseHeldResources(of region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11 else { return }
        for held in try store.replicas.heldResources(of: region, in: txn) {
            try deleteTombstones(of: held.resource, in: &txn)
            let resource = LocalResource(number: takeResourceNumber(), id: held.resource)
            try enqueueDelivery(region, .resendRequested, of: resource, in: &txn)
        }
        try deleteRegionRows(RecoveryRow.heldResource.key(name: region), in: &txn)
    }
}
