package import LMDB
package import Secrets
import State

/// The rotation settings that a replica secret copies from its primary. A replica is never rotated itself.
package struct ReplicatedRotation: Equatable, Sendable {
    package var settings: RotationSettings
    var lastRotatedAt: Timestamp?
    /// Whether the primary has a ``Dormancy``.
    package var isDormant = false
}

extension SecretRotation {
    package var replicatedRotation: ReplicatedRotation? {
        settings.map { ReplicatedRotation(settings: $0, lastRotatedAt: lastRotatedAt, isDormant: isDormant) }
    }
}

extension Transition {
    package mutating func setRotation(
        _ replicated: ReplicatedRotation?, ofReplica record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        let originalRotation = try store.rotations.rotation(of: record, in: txn)
        var updatedRotation = originalRotation
        updatedRotation.settings = replicated?.settings
        updatedRotation.lastRotatedAt = replicated?.lastRotatedAt
        updatedRotation.dormancy =
            replicated?.isDormant == true
            ? Dormancy(of: record, role: .replica, since: originalRotation.dormancy?.since ?? mutation.at) : nil
        try save(updatedRotation, of: record, replacing: originalRotation, in: &txn)
    }

    /// Disables rotation because another region has become the secret's primary. Functions are per region, and two
    /// regions must not change the same password.
    package mutating func stopRotation(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let originalRotation = try store.rotations.rotation(of: record.number, in: txn) else { return }
        var updatedRotation = originalRotation
        updatedRotation.abandon("Another region has taken the secret over.", at: mutation.at)
        updatedRotation.disable(at: mutation.at)
        updatedRotation.currentVersion = record.version(labelled: .current)?.id
        try save(updatedRotation, of: record, replacing: originalRotation, in: &txn)
    }
}
