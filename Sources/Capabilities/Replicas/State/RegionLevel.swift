import ByteCodec
package import LMDB
import Rotation
package import State

/// The feature level that a paired region reported in its last greeting. Since ``FeatureLevel/v0_9``.
///
/// The level is kept in the replicated state because any node may change a shared account, while only the leader talks
/// to the region.
struct RegionLevel: Equatable {
    private static let format: UInt8 = 1

    var level: FeatureLevel
}

extension RegionLevel: RegionRow {
    static let prefix: [UInt8] = [18]

    static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(level: FeatureLevel(rawValue: try reader.number()))
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(level.rawValue)
    }
}

extension ReplicaQueries {
    /// Returns nil if no greeting has been exchanged with the region since this cluster reached ``FeatureLevel/v0_9``.
    package func level(ofRegion name: String) throws -> FeatureLevel? {
        try store.environment.read { txn in try level(ofRegion: name, in: txn) }
    }

    /// Whether the region has greeted at ``FeatureLevel/oldestServed`` or above. Until it does, nothing is replicated.
    package func isUpgraded(region name: String) throws -> Bool {
        try level(ofRegion: name).map { $0 >= .oldestServed } ?? false
    }

    package func level(ofRegion name: String, in txn: borrowing some Transaction & ~Copyable) throws -> FeatureLevel? {
        try store.get(RegionLevel.key(of: name), in: txn)?.level
    }

    /// Returns the rotation as the region can read it: without the settings that are unknown below ``FeatureLevel/v0_14``.
    func rotation(_ rotation: ReplicatedRotation?, forRegion name: String, in txn: borrowing ReadTransaction) throws
        -> ReplicatedRotation?
    {
        guard let rotation else { return nil }
        return try level(ofRegion: name, in: txn) ?? .v0_1 < .v0_14 ? rotation.belowLevel13 : rotation
    }
}

extension Transition {
    mutating func setLevel(_ level: FeatureLevel, ofRegion name: String, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        _ = try requireRegion(name, in: txn)
        let oldLevel = try store.replicas.level(ofRegion: name, in: txn) ?? .v0_1
        try put(RegionLevel(level: level), at: RegionLevel.key(of: name), in: &txn)
        if oldLevel < .v0_14, min(level, mutation.level) >= .v0_14 { try enqueueRotations(for: name, in: &txn) }
        return .done
    }

    /// Queues the secrets whose rotation the region could not read whole until now.
    private mutating func enqueueRotations(for region: String, in txn: inout WriteTransaction) throws {
        for number in try replicatedNumbers(in: txn, where: { $0.replica(in: region) != nil }) {
            guard let rotation = try store.rotations.rotation(of: number, in: txn)?.replicatedRotation,
                rotation != rotation.belowLevel13,
                let row = try replicationRow(number, in: txn), let replica = row.replication.replica(in: region)
            else { continue }
            try enqueueDelivery(replica, of: row.resource, in: &txn)
        }
    }
}
