internal import Crypto
internal import KMS
internal import Keyring
package import LMDB
internal import ParameterStore
internal import Secrets
package import State

extension StateStore {
    package var recovery: RecoveryQueries { RecoveryQueries(store: self) }
}

/// Decrypts a replica for its restored primary, and encrypts it there.
package struct RecoveryQueries: Sendable {
    package let store: StateStore

    /// Returns one part of a replica. Values are counted from the current one to the oldest.
    ///
    /// - Parameter offset: 0, or the `nextOffset` of the previous part, which is nil for the last.
    /// - Throws: ``DeliveryResult`` if the item is no replica of `region`, or its values are withheld or unreadable.
    package func exportReplica(
        _ resource: ReplicatedResource, of region: String, from offset: Int, keys: inout StandbyKeyResolver,
        in txn: borrowing ReadTransaction
    ) throws -> (item: PlaintextRecoveredItem, nextOffset: Int?) {
        guard let number = try lastChange(of: resource, in: txn)?.number,
            let row = try store.replicas.replicationRow(of: number, in: txn), row.resource == resource,
            case .replica(let origin) = row.replication, origin.region == region
        else { throw DeliveryResult.detached }
        // The restored cluster may have the key enabled again whose disabling withheld the values.
        guard try !store.standby.hasWithheldValues(resource, in: txn) else { throw DeliveryResult.unreadable }
        var source = RecoverySource(
            position: origin.position, requestIndex: origin.requestIndex, promotionEpoch: origin.promotionEpoch,
            isRuleReplica: origin.isRuleReplica, otherReplicas: origin.otherReplicas)
        switch resource {
        case .secret(let key, let suffix):
            guard let record = try store.secrets.record(key, in: txn) else { throw DeliveryResult.detached }
            if !origin.isRuleReplica { source.replicaKeyID = record.kmsKeyID }
            var content = try store.replicas.copyContent(of: record, in: txn) { _ in true }
            content.kmsKeyID = try keys.key(of: record, in: txn).name
            content.rotation = try store.replicas.rotation(content.rotation, forRegion: region, in: txn)
            let nextOffset = content.keepOneBatchOfValues(from: offset)
            let copy = try decrypt(SecretCopy(key, suffix, content), in: txn)
            return (RecoveredItem(source: source, content: try .init(copy)), nextOffset)
        case .parameter(let id, let suffix):
            let versions = Array(
                try store.parameters.retainedVersions(of: id, in: txn).dropLast().reversed().dropFirst(offset))
            let exported = try store.parameters.export(
                id, requestedVersions: versions, byteCountMax: StateLimits.deliveryBytesMax, in: txn
            ) { try keys.key(matching: $0, named: $1, for: id.account, in: txn).name ?? $0.arn(in: store.scope) }
            guard let exported, let content = exported.content else { throw DeliveryResult.unreadable }
            let nextOffset = exported.visitedCount < versions.count ? offset + exported.visitedCount : nil
            return (RecoveredItem(source: source, content: .parameter(id, suffix, content)), nextOffset)
        }
    }

    private func decrypt(_ copy: SecretCopy<EncryptedValue>, in txn: borrowing ReadTransaction) throws
        -> SecretCopy<SecretBytes>
    {
        let arn = store.scope.arn(account: copy.account, copy.secret)
        return try copy.mapValues { version, value in
            var material: KeyMaterial?
            if let generation = KeyGeneration(reference: value.keyReference) {
                guard try store.kms.key(generation.key, in: txn)?.state == .enabled else {
                    throw DeliveryResult.unreadable
                }
                material = try store.kms.material(generation, in: txn)
            }
            return try store.secrets.valueCipher.plaintext(
                of: value, version: version.id, kind: version.kind, createdAt: version.createdAt, in: arn,
                under: material)
        }
    }

    /// - Throws: ``DeliveryResult`` if the item's key is missing or unusable here.
    package func encrypt(_ item: PlaintextRecoveredItem) throws -> EncryptedRecoveredItem {
        switch item.content {
        case .secret(let key, let suffix, var content):
            let replicaKey = ReplicaKeyName(name: content.kmsKeyID, isRuleReplica: item.source.isRuleReplica)
            var keys = StandbyKeyResolver(store: store)
            content.kmsKeyID = try store.environment.read {
                try keys.recoveryKeyName(of: item.resource, replicaKey, in: $0)
            }
            do {
                let material = try store.kms.material(ofKeyNamed: content.kmsKeyID, for: key.account)
                let copy = store.replicas.encrypt(SecretCopy(key, suffix, content), under: material)
                return RecoveredItem(source: item.source, content: try .init(copy))
            } catch let failure as KeyFailure {
                throw DeliveryResult(failure)
            }
        case .parameter(let id, let suffix, let content):
            let (encrypted, keyFailure) = try store.parameters.encrypt(content, for: id)
            guard let encrypted else { throw keyFailure.map { DeliveryResult($0) } ?? .keyNotFound }
            return RecoveredItem(source: item.source, content: .parameter(id, suffix, encrypted))
        }
    }
}

extension SecretCopy<EncryptedValue>.Content {
    /// Drops the values outside the batch that starts at `offset`, and returns the offset of the next one.
    fileprivate mutating func keepOneBatchOfValues(from offset: Int) -> Int? {
        let others = versions.reversed().filter { !$0.labels.contains(.current) }
        var remaining = self
        remaining.versions = Array((versions.filter { $0.labels.contains(.current) } + others).dropFirst(offset))
        let batch = remaining.firstBatchOfValues.map(\.id)
        for index in versions.indices where !batch.contains(versions[index].id) { versions[index].value = nil }
        return batch.count < remaining.versions.count ? offset + batch.count : nil
    }
}
