import ByteCodec
import Crypto
package import LMDB
package import State

/// A secret or parameter that another region has taken over from this one, and that does not exist here. It may have
/// been deleted on purpose, so it returns only with a rejoin, whose plan names it. Since ``FeatureLevel/v0_11``.
struct HeldResource {
    var region: String
    var promotionEpoch: UInt32
    var resource: ReplicatedResource
}

extension StateStore {
    /// The number of held resources, by the region that has taken them over.
    func heldResourceCounts() throws -> [String: [ReplicatedResource.Kind: Int]] {
        try environment.read { txn in try heldResources(of: nil, in: txn) }.reduce(into: [:]) { counts, held in
            counts[held.region, default: [:]][held.resource.kind, default: 0] += 1
        }
    }

    func heldResources(of region: String?, in txn: borrowing some Transaction & ~Copyable) throws -> [HeldResource] {
        try recoveryRows(RecoveryRow.heldResource.key(name: region), in: txn) { reader throws(DecodingFailure) in
            guard let kind = ReplicatedResource.Kind(rawValue: try reader.number()) else { throw .unknownValue }
            let resource = try reader.resource(of: kind)
            return HeldResource(
                region: try reader.regionName(), promotionEpoch: try reader.number(), resource: resource)
        }
    }
}

extension Transition {
    /// Called before a delivery creates a replica.
    ///
    /// - Returns: Whether the delivery must be refused as ``DeliveryResult/superseded``.
    package mutating func holdUntilRejoin(
        _ resource: ReplicatedResource, claim: PrimaryClaim, in txn: inout WriteTransaction
    ) throws -> Bool {
        let region = claim.origin.region
        guard mutation.level >= .v0_11, claim.conflictPolicy == .takeOver,
            try claim.origin.promotionEpoch > rejoinedEpoch(of: region, in: txn)
        else { return false }
        // A deletion leaves no row, so the home and the rules tell a former primary from a third region.
        guard
            try supersededHome(by: region, in: txn) != nil
                || store.standbyRegions(covering: resource, in: txn).contains(region)
        else { return false }
        var identity = [resource.kind.rawValue]
        identity.write(resource)
        var key = RecoveryRow.heldResource.key(name: region)
        key.write(SHA256.hash(identity.span.bytes))
        try saveRecoveryRow(key, in: &txn) {
            $0.write(raw: identity)
            $0.write(region)
            $0.write(claim.origin.promotionEpoch)
        }
        return true
    }

    /// Asks the region for the held resources, and admits all others of the same takeover. Must precede the rejoin of
    /// the accounts.
    mutating func releaseHeldResources(of region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11 else { return }
        var epoch = try max(
            rejoinedEpoch(of: region, in: txn), supersededHome(by: region, in: txn)?.promotionEpoch ?? 0)
        for held in try store.heldResources(of: region, in: txn) {
            epoch = max(epoch, held.promotionEpoch)
            let resource = LocalResource(number: takeResourceNumber(), id: held.resource)
            try enqueueDelivery(region, .resendRequested, of: resource, in: &txn)
        }
        try deleteRegionRows(RecoveryRow.heldResource.key(name: region), in: &txn)
        try saveRecoveryRow(RecoveryRow.rejoinedEpoch.key(name: region), in: &txn) { $0.write(epoch) }
    }

    private func rejoinedEpoch(of region: String, in txn: borrowing WriteTransaction) throws -> UInt32 {
        try store.recoveryRows(RecoveryRow.rejoinedEpoch.key(name: region), in: txn) {
            reader throws(DecodingFailure) -> UInt32 in try reader.number()
        }.first ?? 0
    }
}
