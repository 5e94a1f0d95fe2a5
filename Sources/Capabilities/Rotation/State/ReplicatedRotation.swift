package import LMDB
package import Secrets
import State

/// The rotation settings that a replica secret mirrors from its primary. A replica is never rotated itself.
package struct ReplicatedRotation: Equatable, Sendable {
    var settings: RotationSettings
    var lastRotatedAt: Timestamp?
}

extension SecretRotation {
    package var replicated: ReplicatedRotation? {
        settings.map { ReplicatedRotation(settings: $0, lastRotatedAt: lastRotatedAt) }
    }
}

extension Transition {
    package mutating func setRotation(
        _ replicated: ReplicatedRotation?, ofReplica record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        let old = try store.rotation(of: record, in: txn)
        var new = old
        new.settings = replicated?.settings
        new.lastRotatedAt = replicated?.lastRotatedAt
        try save(new, of: record, replacing: old, in: &txn)
    }

    /// Disables rotation because another region has become the secret's primary. Functions are per region, and two
    /// regions must not change the same password.
    package mutating func stopRotation(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let old = try store.rotation(of: record.number, in: txn) else { return }
        var new = old
        new.abandon("Another region has taken the secret over.", at: mutation.at)
        new.disable(at: mutation.at)
        new.currentVersion = record.version(labelled: .current)?.id
        try save(new, of: record, replacing: old, in: &txn)
    }
}
