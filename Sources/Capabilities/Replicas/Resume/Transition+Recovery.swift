internal import ByteCodec
internal import KMS
internal import Keyring
package import LMDB
internal import Rotation
package import Secrets
package import State

/// Writes the items that a restored primary recovers from its replicas.
extension Transition {
    /// Returns the item's result if it must not be written, and otherwise nil.
    ///
    /// - Parameter isNew: Whether the name was free when the item was chosen.
    package func resultWithoutRecovering(
        _ resource: ReplicatedResource, from source: RecoverySource, isNew: Bool, in txn: borrowing WriteTransaction
    ) throws -> DeliveryResult? {
        guard try store.accountRevision(of: resource.account, in: txn) != nil else { return .noAccount }
        switch try store.recovery.restoredState(of: resource, forReplicaAt: source.position, in: txn) {
        case .protected: return .nameTaken
        case .absent: return isNew ? nil : .nameTaken
        case .replaceable(let recoveredAt):
            guard let recoveredAt else { return nil }
            let position = source.position
            return recoveredAt.timeline == position.timeline && recoveredAt.index > position.index ? .done : nil
        }
    }

    /// Gives a secret the replica's content. Its other versions stay without labels, and another secret with its name
    /// stays as a ``ReplacedSecret``.
    package mutating func recoverSecret(
        _ key: SecretKey, _ suffix: ARNSuffix, as content: SecretCopy<ReplicaValue>.Content, from region: String,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let keyID: KeyID?
        switch try store.replicas.replicaKey(named: content.kmsKeyID, for: key.account, in: txn) {
        case .usable(let id): keyID = id
        case .unusable(let result): return result
        }
        guard content.versions.allSatisfy({ $0.value?.value.isEncryptedUnder(keyID) ?? true }) else {
            return .keyNotFound
        }
        var restored = try find(key, in: txn)
        if let other = restored, other.suffix != suffix {
            try retainReplacedSecret(other, replacedBy: region, mayBeLastCopy: true, in: &txn)
            restored = nil
        }
        var record = restored ?? SecretRecord(number: takeResourceNumber(), key, suffix: suffix, at: mutation.at)
        try store.secrets.loadVersions(into: &record, in: txn)
        try attachAnnexes(to: &record, in: txn)
        if content.kmsKeyID != nil || record.hasOwnKey {
            record.kmsKeyID = content.kmsKeyID
            try resolveKey(of: &record, in: txn)
        }
        record.description = content.description
        record.type = content.type
        record.tags = content.tags
        record.deletion = content.deletion
        try setVersions(of: &record, to: content.versions, under: keyID, keeping: nextValueNumber, in: &txn)
        _ = try setPolicy(content.policy, of: record.number, in: &txn)
        try recoverRotation(content.rotation, of: &record, in: &txn)
        record.touch(by: mutation)
        try save(&record, replacing: restored.map { SecretSortKeys($0) }, in: &txn)
        return .done
    }

    /// Makes a written item the primary of the replicas that its source knows, and queues it for them.
    package mutating func finishRecovery(
        of id: ReplicatedResource, from source: RecoverySource, in region: String, _ txn: inout WriteTransaction
    ) throws {
        guard let (number, changeIndex) = try store.recovery.lastChange(of: id, in: txn) else { return }
        let resource = LocalResource(number: number, id: id)
        let replication = try store.replicas.replication(of: number, in: txn) ?? .primary([], former: nil)
        guard case .primary(var replicas, var formerPrimary) = replication else { return }
        if source.promotionEpoch > replication.promotionEpoch {
            formerPrimary = SecretReplication.Origin(
                region: region, requestIndex: 0, promotionEpoch: source.promotionEpoch)
        }
        let sender = ReplicaRequest.Target(
            region: region, kmsKeyID: source.replicaKeyID, isRuleReplica: source.isRuleReplica)
        for target in [sender] + source.otherReplicas where replicas.count < StateLimits.replicasPerSecretMax {
            guard try store.replicas.region(target.region, in: txn) != nil,
                !replicas.contains(where: { $0.region == target.region })
            else { continue }
            replicas.append(
                SecretReplication.Replica(
                    region: target.region, kmsKeyID: target.kmsKeyID, conflictPolicy: .none,
                    requestIndex: target == sender && source.requestIndex != 0 ? source.requestIndex : index,
                    deliveredUpToValueNumber: target == sender ? 0 : nil, status: .inProgress,
                    isRuleReplica: target.isRuleReplica))
            if target.isRuleReplica { try enableKeyComparison(with: target.region, in: &txn) }
        }
        try save(.primary(replicas, former: formerPrimary), of: resource, in: &txn)
        try enqueueDeliveries(replicas, of: resource, in: &txn)
        try enroll(resource, in: &txn)
        let mark = RecoveryMark(changeIndex: changeIndex, position: source.position)
        try put(mark, at: RecoveryMark.key(of: number), in: &txn)
        auditEvent(.recoveredFromReplica, on: id, region: region, error: nil)
    }
}
