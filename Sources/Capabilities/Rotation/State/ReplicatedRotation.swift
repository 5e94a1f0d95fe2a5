package import LMDB
package import Secrets
internal import RotationClient
import State

/// The rotation settings that a replica secret copies from its primary. A replica is never rotated itself.
package struct ReplicatedRotation: Equatable, Sendable {
    package var settings: RotationSettings
    var lastRotatedAt: Timestamp?
    /// Whether the primary has a ``Dormancy``.
    package var isDormant = false
    /// See ``SecretRotation/isOffAndLockedOut``.
    package var isOffAndLockedOut = false

    /// What a region or a snapshot below level `.v0_14` can hold of this.
    package var belowLevel13: Self {
        Self(
            settings: RotationSettings(
                function: settings.function, rules: settings.rules, isEnabled: settings.isEnabled),
            lastRotatedAt: lastRotatedAt, isDormant: isDormant)
    }
}

extension SecretRotation {
    package var replicatedRotation: ReplicatedRotation? {
        settings.map {
            ReplicatedRotation(
                settings: $0, lastRotatedAt: lastRotatedAt, isDormant: isDormant, isOffAndLockedOut: isOffAndLockedOut)
        }
    }

    /// Whether a lockout must travel with the secret, because no check would find it again in another region. Never
    /// true below level `.v0_14`.
    var isOffAndLockedOut: Bool { settings?.isEnabled == false && (isLockedOut || hasReplacedBoundPassword) }

    /// Takes another region's settings and lockout. A region below level `.v0_14` sends no binding, so this one's stays.
    /// So does an owed ending that the other region has never had, or has lost.
    mutating func adopt(_ replicated: ReplicatedRotation?, of secret: SecretReference, at now: Timestamp) {
        let (boundLogin, wasOffAndLockedOut, owedEnding) = (settings?.boundLogin, isOffAndLockedOut, owedEnding)
        settings = replicated?.settings
        settings?.boundLogin = replicated?.settings.boundLogin ?? boundLogin
        if var ending = owedEnding, replicated?.settings.ending.map({ $0.requestedAt < ending.requestedAt }) != false {
            // The other region may lack this one's rotations too.
            if ending.oldLogin == .previous { ending.oldLogin = .current }
            settings?.ending = ending
        }
        lastRotatedAt = replicated?.lastRotatedAt
        if replicated?.isOffAndLockedOut == true {
            recordRefusedLogin(of: secret, at: now)
        } else if wasOffAndLockedOut {
            login = nil
        }
    }
}

extension Transition {
    package mutating func setRotation(
        _ replicated: ReplicatedRotation?, ofReplica record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        let originalRotation = try store.rotations.rotation(of: record, in: txn)
        var updatedRotation = originalRotation
        updatedRotation.adopt(replicated, of: record.reference, at: mutation.at)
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
        updatedRotation.disable(at: mutation.at, keepsLockout: originalRotation.isOffAndLockedOut)
        updatedRotation.currentVersion = record.version(labelled: .current)?.id
        try save(updatedRotation, of: record, replacing: originalRotation, in: &txn)
    }
}
