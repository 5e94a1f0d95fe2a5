import Crypto
import KMS
import Keyring
import LMDB
import Secrets
import State

/// Maintains the versions of a cross-region or cross-account replica. All versions are encrypted under the replica's
/// key.
extension Transition {
    /// Whether every version either carries its value or is already stored, under `key`.
    func hasAllValues(
        _ versions: [SecretCopy<ReplicaValue>.Version], with record: SecretRecord, under key: KeyID?,
        in txn: borrowing WriteTransaction
    ) throws -> Bool {
        for version in versions where version.value?.value.isEncryptedUnder(key) != true {
            guard try store.replicas.matchingVersion(of: record, sameAs: version, under: key, in: txn) != nil else {
                return false
            }
        }
        return true
    }

    /// Replaces the replica's versions with the primary's labelled versions.
    ///
    /// - Parameter retainedUpToValueNumber: Local versions up to this value number are also kept, without labels.
    mutating func setVersions(
        of record: inout SecretRecord, to versions: [SecretCopy<ReplicaValue>.Version], under key: KeyID?,
        keeping retainedUpToValueNumber: UInt64? = nil,
        in txn: inout WriteTransaction
    ) throws {
        let originalRecord = record
        record.versions = []
        for version in versions {
            if var existing = try store.replicas.matchingVersion(
                of: originalRecord, sameAs: version, under: key, in: txn)
            {
                existing.labels = version.labels
                record.versions.append(existing)
            } else if let value = version.value {
                record.versions.append(
                    try store(version, value, labels: version.labels, keyID: record.kmsKeyID, in: &txn))
            }
        }
        if let retainedUpToValueNumber {
            let retainedVersions = originalRecord.versions.filter {
                $0.valueNumber <= retainedUpToValueNumber && record.version($0.id) == nil
            }
            // As in any secret, the oldest versions are evicted first.
            for var version in retainedVersions.suffix(StateLimits.versionsPerSecretMax - record.versions.count) {
                version.labels = []
                record.versions.append(version)
            }
        }
        record.versions.sort { $0.valueNumber < $1.valueNumber }
        var displaced: [SecretVersion] = []
        let keptValueNumbers = Set(record.versions.map(\.valueNumber))
        for version in originalRecord.versions where !keptValueNumbers.contains(version.valueNumber) {
            try drop(version, for: versions, keeping: retainedUpToValueNumber, in: &displaced, &txn)
        }
        try retainReplacedVersions(displaced, of: originalRecord, in: &txn)
    }

    /// Removes a version, or adds it to `displaced` if it must stay recoverable although its ID or its room is taken.
    private mutating func drop(
        _ version: SecretVersion, for received: [SecretCopy<ReplicaValue>.Version],
        keeping retainedUpToValueNumber: UInt64?, in displaced: inout [SecretVersion], _ txn: inout WriteTransaction
    ) throws {
        guard mutation.level >= .v0_11, let retainedUpToValueNumber, version.valueNumber <= retainedUpToValueNumber,
            !received.contains(where: { $0.hasValue(of: version) })
        else { return try remove(version, in: &txn) }
        displaced.append(version)
    }

    /// Stores values that were sent ahead of their labels. They are unreachable until the labels arrive.
    mutating func addReplicaValues(
        _ versions: [SecretCopy<ReplicaValue>.Version], to originalRecord: SecretRecord,
        keeping retainedUpToValueNumber: UInt64? = nil, in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        var record = originalRecord
        try store.secrets.loadVersions(into: &record, in: txn)
        let key: KeyID?
        switch try store.replicas.replicaKey(of: record, in: txn) {
        case .usable(let id): key = id
        case .unusable(let result): return result
        }
        if mutation.level >= .v0_6, try !hasAllValues(versions, with: record, under: key, in: txn) {
            return .incomplete
        }
        var displaced: [SecretVersion] = []
        for version in versions
        where try store.replicas.matchingVersion(of: record, sameAs: version, under: key, in: txn) == nil {
            guard let value = version.value else { return .incomplete }
            // Replace a version with the same ID. It is either a different value, from history that one cluster has
            // lost, or the same value under another key.
            let replacedVersion = record.index(of: version.id).map { record.versions.remove(at: $0) }
            if let replacedVersion {
                try drop(replacedVersion, for: versions, keeping: retainedUpToValueNumber, in: &displaced, &txn)
            }
            // Readers now get a different value, so watchers must be notified.
            if replacedVersion?.isLabelled == true, mutation.level >= .v0_9 { record.touch(by: mutation) }
            if record.versions.count >= StateLimits.versionsPerSecretMax,
                let oldestIndex = record.versions.firstIndex(where: { !$0.isLabelled })
            {
                let oldest = record.versions.remove(at: oldestIndex)
                try drop(oldest, for: [], keeping: retainedUpToValueNumber, in: &displaced, &txn)
            }
            record.versions.append(
                try store(version, value, labels: replacedVersion?.labels ?? [], keyID: record.kmsKeyID, in: &txn))
        }
        try retainReplacedVersions(displaced, of: originalRecord, in: &txn)
        try save(&record, replacing: SecretSortKeys(originalRecord), in: &txn)
        return .done
    }

    private mutating func store(
        _ version: SecretCopy<ReplicaValue>.Version, _ value: ReplicaValue, labels: [StagingLabel], keyID: String?,
        in txn: inout WriteTransaction
    ) throws -> SecretVersion {
        let valueNumber = takeValueNumber()
        let newVersion = NewVersion(
            id: version.id, kind: version.kind, value: value.value, fingerprint: value.fingerprint)
        try store(newVersion, at: valueNumber, createdAt: version.createdAt, in: &txn)
        return SecretVersion(
            id: version.id, createdAt: version.createdAt, labels: labels, kind: version.kind,
            fingerprint: value.fingerprint, valueNumber: valueNumber,
            kmsKeyID: value.value.isEncryptedUnder(nil) ? keyID : nil, expiry: value.expiry, author: version.author)
    }
}

extension SecretCopy<ReplicaValue>.Version {
    /// Whether this is the local version. An ID is not enough, since a client may use it again after a restore.
    func hasValue(of local: SecretVersion) -> Bool {
        id == local.id && kind == local.kind
            && (createdAt == local.createdAt || value?.fingerprint == local.fingerprint)
    }
}
