package import LMDB
package import Secrets
package import State

extension Transition {
    /// Continues the rotation that a secret's lost primary had, as its replica knew it. The caller saves the record,
    /// which already has the replica's versions.
    package mutating func recoverRotation(
        _ replicated: ReplicatedRotation?, of record: inout SecretRecord, in txn: inout WriteTransaction
    ) throws {
        guard let replicated else { return }
        let originalRotation = try store.rotations.rotation(of: record, in: txn)
        var rotation = originalRotation
        if rotation.run?.owns(record.unfinishedVersion, at: mutation.level) == false {
            rotation.abandon("A replica had a later state of the secret.", at: mutation.at)
        }
        rotation.adopt(replicated, of: record.reference, at: mutation.at)
        rotation.currentVersion = record.version(labelled: .current)?.id
        if replicated.settings.isEnabled {
            rotation.scheduleNextWindow(after: rotation.lastRotatedAt ?? mutation.at)
            try requestLoginCheck(&rotation, of: record, in: txn)
            // Finishes an interrupted rotation, since the database may already have its password.
            if rotation.run == nil, let token = record.unfinishedVersion {
                rotation.beginRotation(token, by: replicated.settings.function, of: &record, at: mutation.at)
            }
            rotation.resume()
        } else {
            rotation.disable(at: mutation.at, keepsLockout: replicated.isOffAndLockedOut)
        }
        rotation.dormancy = replicated.isDormant ? Dormancy(of: record, role: .primary, since: mutation.at) : nil
        try save(rotation, of: record, replacing: originalRotation, in: &txn)
    }
}
