import ByteCodec
import Crypto
import KMS
import Keyring
import LMDB
import Rotation
import Secrets
import State

/// Applies deliveries from other regions. A region can write nothing but replicas of its own secrets.
///
/// The result for a complete secret sent by region R depends on the local secret with that name, and on R's
/// ``SecretReplication/ConflictPolicy``:
///
///     the secret here is                     policy `none`      policy `replace`     policy `takeOver`
///     -------------------------------------  -----------------  -------------------  ------------------------------------
///     not there                              stored             stored               stored
///     a replica of R                         stored             stored               stored
///     the same, a replica of a third region  `nameTaken`        stored if R took over from that region,
///                                                               else `nameTaken`
///     the same, taken over by R              `superseded`       stored               `superseded`
///     the same, promoted from R's request    `detached`, or `takenOver` if this region took over
///     the same, primary of a replica in R    R's replica is forgotten; see below     the higher rank stays primary
///     another secret, a replica              `nameTaken`        `nameTaken`          `nameTaken`
///     another, with a requested replica      `nameTaken`        `nameTaken`          `nameTaken`
///     any other secret                       `nameTaken`        replaced             `nameTaken`
///
/// "The same" means a secret with the same ARN suffix. Once either region has taken over, ``PromotionRank``
/// decides regardless of R's conflict policy, provided that one side knows the other's replica as established. Every
/// "stored" and "replaced" also requires the account, a usable key and all values.
extension Transition {
    mutating func receive(
        _ copies: [SecretCopy<ReplicaValue>], from name: String, session: UInt64, in txn: inout WriteTransaction
    ) throws -> Outcome {
        try requireCurrentSession(session: session, of: name, in: txn)
        return .deliveries(try copies.map { copy in try receive(copy, from: name, in: &txn) })
    }

    private mutating func receive(_ copy: SecretCopy<ReplicaValue>, from region: String, in txn: inout WriteTransaction)
        throws -> DeliveryResult
    {
        let key = SecretKey(account: copy.account, name: copy.secret.name)
        let localRecord = try find(key, in: txn)
        var replication = try localRecord.flatMap { try store.replicas.replication(of: $0.number, in: txn) }
        let isSameSecret = localRecord?.suffix == copy.secret.suffix
        let source = try copySource(in: region, header: copy.header, over: isSameSecret ? replication : nil, txn)
        if let localRecord, isSameSecret, copy.changesContent {
            try advancePosition(of: localRecord.localResource, &replication, to: source, in: &txn)
        }
        var change = copy.change
        if mutation.level >= .v0_11, case .primaryDeleted(let claim) = change, claim.isRemoval,
            replication?.origin?.region ?? region == region
        {
            change = .removed
        }
        switch change {
        case .stored(let content):
            guard try tables.accounts.raw.contains(StateKeys.account(copy.account).span.bytes, in: txn) else {
                return .noAccount
            }
            guard mutation.level >= .v0_6 || DefaultKey.isNamed(by: content.kmsKeyID) else { return .keyNotFound }
            if let expectedDigest = content.expectedDigest, let localRecord, replication?.isReplica(of: region) != true
            {
                // Reject the overwrite if the local secret was replaced, or its tags or policy changed, after
                // authorization. The primary's region must then authorize it again.
                guard try store.secrets.accessAttributes(of: localRecord, in: txn).overwriteDigest == expectedDigest
                else {
                    return .incomplete
                }
            }
            let wasListed = replication?.replica(in: region) != nil
            if let localRecord, isSameSecret,
                let result = try resolvePrimaryConflict(
                    content.claim(of: source), localRecord.localResource, &replication, in: &txn)
            {
                return result
            }
            let result = try storeReplica(
                content, as: copy.secret.suffix, of: key, from: source, localRecord, replication, in: &txn)
            // A primary that has lost its replica to a refused claim stays under its rule. Enrolling it for other
            // regions too would retry their name conflicts, which could answer each other forever.
            if mutation.level >= .v0_11, result != .done, wasListed, replication?.replica(in: region) == nil,
                let resource = localRecord?.localResource,
                try store.standby.regions(covering: resource.id, in: txn).contains(region)
            {
                try enroll(resource, for: region, in: &txn)
            }
            return result
        case .values(let versions):
            guard let localRecord, isSameSecret, replication?.isReplica(of: region) == true
            else {
                return .incomplete
            }
            let retained = source.hasDiverged ? lastValueNumber : replication?.retainedUpToValueNumber
            return try addReplicaValues(versions, to: localRecord, keeping: retained, in: &txn)
        case .removed:
            guard let localRecord, isSameSecret else { break }
            if replication?.isReplica(of: region) == true {
                // Retain a replica that has history, since no other region has those versions. Retain a rule's replica,
                // since the deletion of its primary may have been a mistake.
                if try source.hasDiverged || replication?.retainedUpToValueNumber != nil
                    || isCoveredByStandbyRule(localRecord, replication, in: txn)
                {
                    try retainReplacedSecret(
                        localRecord, replacedBy: region, mayBeLastCopy: source.hasDiverged, in: &txn)
                } else {
                    try remove(localRecord, in: &txn)
                }
            } else if replication?.successor?.region == region {
                try releaseTakenOver(localRecord.localResource, in: &txn)
            } else {
                try verifyPrimary(of: localRecord.localResource, in: &txn)
            }
        case .primaryDeleted(let claim):
            guard let localRecord, isSameSecret,
                try acceptDeletion(of: localRecord.localResource, by: claim.primaryClaim(from: source), in: &txn),
                // Reads the record again, since accepting the claim may have changed it.
                let record = try find(key, in: txn)
            else { break }
            try retainReplacedSecret(
                record, replacedBy: region, mayBeLastCopy: !source.descends(from: replication), in: &txn)
        case .detached(let requestIndex):
            guard let localRecord, isSameSecret else { break }
            try detachReplica(of: localRecord.localResource, at: source, requestIndex: requestIndex, in: &txn)
        case .resendRequested:
            guard let localRecord, isSameSecret else { return missingReplicaResult }
            return try requeueReplica(
                localRecord.localResource, replication ?? .primary([], former: nil), for: source, in: &txn)
        case .read(let day):
            guard let localRecord, isSameSecret, let replication else { break }
            try recordReplicaRead(of: localRecord, replication, in: region, on: day, in: &txn)
        case .accessAttributes(let protection):
            guard let localRecord, isSameSecret, replication?.isReplica(of: region) == true
            else {
                break
            }
            _ = try setAccessAttributes(protection, deletion: localRecord.deletion, of: localRecord, in: &txn)
        case .attributesAndDeletion(let attributes, let deletion):
            guard let localRecord, isSameSecret, replication?.isReplica(of: region) == true,
                try setAccessAttributes(attributes, deletion: deletion, of: localRecord, in: &txn)
            else { break }
            recordDeliveryEvent(.replicationReceived, on: arn(localRecord), region: region, .done)
        }
        return .done
    }

    // MARK: Replicas

    private mutating func storeReplica(
        _ content: SecretCopy<ReplicaValue>.Content, as suffix: ARNSuffix, of key: SecretKey, from source: CopySource,
        _ localRecord: SecretRecord?, _ replication: SecretReplication?, in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let region = source.region
        let claim = content.claim(of: source)
        var origin = claim.origin
        // A secret that was deleted and recreated under the same name is a different secret.
        let isSameSecret = localRecord?.suffix == suffix
        let relation = relation(of: replication, to: claim, isSameResource: isSameSecret)
        if let localRecord, relation == .unrelated {
            // Never overwrite a secret that has or is a replica, in another region or another account.
            guard content.conflictPolicy == .replace, replication?.isReplicated != true,
                try store.accountReplicas.accountPair(of: localRecord, in: txn) == nil
            else { return .nameTaken }
        }
        if !isSameSecret, let result = try refuseIfDeleted(.secret(key, suffix), claim: claim, in: &txn) {
            return result
        }
        let existingReplica = relation != .unrelated && isSameSecret ? localRecord : nil
        if origin.isRuleReplica, existingReplica == nil,
            try !store.standby.isAccount(key.account, sharedWith: region, in: txn)
        {
            return .noAccount
        }
        var record =
            existingReplica ?? SecretRecord(number: position.nextResourceNumber, key, suffix: suffix, at: mutation.at)
        try store.secrets.loadVersions(into: &record, in: txn)
        let previousRecord = record
        let keyID: KeyID?
        switch try setReplicaKey(of: &record, by: content, in: txn) {
        case .usable(let id): keyID = id
        case .unusable(let result):
            // Apply policy and tag changes even if the KMS key is unusable, so that access can be revoked.
            if mutation.level >= .v0_9, let existingReplica,
                try setAccessAttributes(
                    content.accessAttributes, deletion: deletion(in: content, for: existingReplica),
                    of: existingReplica, in: &txn),
                content.isRuleReplica, result == .keyNotFound
            {
                recordDeliveryEvent(.replicationReceived, on: arn(existingReplica), region: region, result)
            }
            // The replica's values may be under a previous key, which may allow more callers.
            if origin.isRuleReplica, existingReplica != nil,
                try previousRecord.kmsKeyID != content.kmsKeyID
                    || !store.standby.isEncryptedUnderOwnKey(previousRecord, in: txn)
            {
                try withholdValues(of: key, in: &txn)
            }
            return result
        }
        guard try hasAllValues(content.versions, with: previousRecord, under: keyID, in: txn) else {
            // After a change of the replica's KMS key, the primary sends all values again. Save the new key ID now,
            // because values that arrive before the metadata carry no `KmsKeyId` and are encrypted under the stored
            // record's key.
            if mutation.level >= .v0_6, existingReplica != nil, record != previousRecord {
                try save(&record, replacing: SecretSortKeys(previousRecord), in: &txn)
            }
            return .incomplete
        }

        if existingReplica == nil {
            if let localRecord { try displace(localRecord, byReplicaOf: region, in: &txn) }
            _ = takeResourceNumber()
        } else {
            origin.retainedUpToValueNumber =
                mutation.level >= .v0_9
                    && hasUnreplicatedVersions(previousRecord, replication, relation, comparedTo: content, from: source)
                ? lastValueNumber : replication?.retainedUpToValueNumber
        }
        let isPolicyNew = try setContent(
            content, of: &record, under: keyID, keeping: origin.retainedUpToValueNumber, in: &txn)
        if existingReplica == nil || relation == .replicaOfFormerPrimary || record != previousRecord || isPolicyNew {
            if existingReplica != nil { record.touch(by: mutation) }
            try save(&record, replacing: existingReplica.map { SecretSortKeys($0) }, in: &txn)
        }
        if existingReplica == nil || replication != .replica(origin) {
            try follow(origin, as: record.localResource, after: existingReplica == nil ? nil : replication, in: &txn)
        }
        return .done
    }

    /// Whether the local secret has versions that may exist nowhere else, and must be kept.
    private func hasUnreplicatedVersions(
        _ record: SecretRecord, _ replication: SecretReplication?, _ relation: LocalRelation,
        comparedTo content: SecretCopy<ReplicaValue>.Content, from source: CopySource
    ) -> Bool {
        var isMissingVersion: Bool {
            record.versions.contains { local in
                !content.versions.contains { mutation.level >= .v0_11 ? $0.hasValue(of: local) : $0.id == local.id }
            }
        }
        guard relation == .replica else { return isMissingVersion }
        // If the operator has just demoted this former primary with `rejoin`, they chose then whether to keep them.
        guard replication?.hasJustRejoined != true else { return false }
        return source.hasDiverged && isMissingVersion || source.header == nil && content.isOlder(than: record)
    }

    /// Frees the name of a local secret for a replica.
    private mutating func displace(_ record: SecretRecord, byReplicaOf region: String, in txn: inout WriteTransaction)
        throws
    {
        if mutation.level >= .v0_9 {
            try retainReplacedSecret(record, replacedBy: region, mayBeLastCopy: true, in: &txn)
        } else {
            try remove(record, in: &txn)
        }
    }

    /// Updates the record, and writes its versions, policy and rotation. The caller saves the record.
    ///
    /// - Returns: Whether the policy changed.
    private mutating func setContent(
        _ content: SecretCopy<ReplicaValue>.Content, of record: inout SecretRecord, under keyID: KeyID?,
        keeping retainedUpToValueNumber: UInt64?, in txn: inout WriteTransaction
    ) throws -> Bool {
        recordFormerState(of: record.key, in: txn)
        record.areValuesWithheld = false
        record.description = content.description
        record.type = content.type
        record.tags = content.tags
        record.deletion = deletion(in: content, for: record)
        try setVersions(of: &record, to: content.versions, under: keyID, keeping: retainedUpToValueNumber, in: &txn)
        let isPolicyNew = try setPolicy(content.policy, of: record.number, in: &txn)
        try setRotation(content.rotation, ofReplica: record, in: &txn)
        return isPolicyNew
    }

    /// The scheduled deletion that the replica has after this copy. Before ``FeatureLevel/v0_10``, copies had none.
    private func deletion(in content: SecretCopy<ReplicaValue>.Content, for record: SecretRecord) -> SecretRecord
        .Deletion?
    {
        mutation.level >= .v0_10 ? content.deletion : record.deletion
    }

    private func setReplicaKey(
        of record: inout SecretRecord, by content: SecretCopy<ReplicaValue>.Content, in txn: borrowing WriteTransaction
    ) throws
        -> ReplicaKey
    {
        if content.keepsExistingKey || content.kmsKeyID == nil && mutation.level < .v0_6 {
            return try store.replicas.replicaKey(of: record, in: txn)
        }
        // The caller is unknown in this region, so no policy can grant it another account's key.
        if let text = content.kmsKeyID, !DefaultKey.isIdentified(by: text),
            (try? KeyName(text, for: record.account, in: store.scope))?.account != record.account
        {
            return .unusable(.keyNotFound)
        }
        record.kmsKeyID = content.kmsKeyID
        try resolveKey(of: &record, in: txn)
        return try store.replicas.replicaKey(named: content.kmsKeyID, for: record.account, in: txn)
    }

    /// - Returns: Whether anything changed.
    private mutating func setAccessAttributes(
        _ attributes: CopiedAccessAttributes, deletion: SecretRecord.Deletion?, of originalRecord: SecretRecord,
        in txn: inout WriteTransaction
    ) throws -> Bool {
        var record = originalRecord
        recordFormerState(of: record.key, in: txn)
        record.type = attributes.type
        record.tags = attributes.tags
        record.deletion = deletion
        guard try setPolicy(attributes.policy, of: record.number, in: &txn) || record != originalRecord else {
            return false
        }
        record.touch(by: mutation)
        try save(&record, replacing: SecretSortKeys(originalRecord), in: &txn)
        return true
    }

    /// - Returns: Whether the policy changed.
    mutating func setPolicy(_ policy: String?, of secretNumber: UInt64, in txn: inout WriteTransaction) throws -> Bool {
        let key = StateKeys.number(secretNumber)
        let storedPolicy = try store.open(tables.policies, key: key.span.bytes, in: txn)
        guard storedPolicy != policy.map({ [UInt8]($0.utf8) }) else { return false }
        if let policy {
            try seal(tables.policies, key: key.span.bytes, plaintext: policy.utf8.span.bytes, in: &txn)
        } else {
            try delete(tables.policies, key: key.span.bytes, in: &txn)
        }
        return true
    }

    /// Makes a replica's values unreadable until its next complete delivery, or its promotion.
    mutating func withholdValues(of key: SecretKey, in txn: inout WriteTransaction) throws {
        guard var record = try find(key, in: txn), !record.areValuesWithheld else { return }
        let originalSortKeys = SecretSortKeys(record)
        record.areValuesWithheld = true
        record.touch(by: mutation)
        try save(&record, replacing: originalSortKeys, in: &txn)
    }
}

extension SecretCopy {
    fileprivate var changesContent: Bool {
        switch change {
        case .stored, .values, .accessAttributes, .attributesAndDeletion: true
        case .removed, .primaryDeleted, .detached, .resendRequested, .read: false
        }
    }
}

extension SecretCopy<ReplicaValue>.Content {
    /// Whether the replica's current version is newer than all versions in this copy, as when the primary's region was
    /// restored from a snapshot. Used only for a copy without a position, and only as a reason to keep more.
    fileprivate func isOlder(than record: SecretRecord) -> Bool {
        guard let current = record.version(labelled: .current) else { return false }
        return versions.allSatisfy { $0.createdAt < current.createdAt }
    }
}

extension SecretReplication {
    /// Whether the secret is a former primary that has rejoined, but has not yet received a delivery from its
    /// successor.
    package var hasJustRejoined: Bool {
        guard case .replica(let origin) = self else { return false }
        return origin.requestIndex == 0
    }

    package func isReplica(of region: String) -> Bool {
        guard case .replica(let origin) = self else { return false }
        return origin.region == region
    }

    /// Whether the secret has requested replicas, or is a replica.
    fileprivate var isReplicated: Bool {
        primaryRegion != nil || !requestedReplicas.isEmpty
    }
}
