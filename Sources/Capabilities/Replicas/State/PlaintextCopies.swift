package import ByteCodec
package import Crypto
import KMS
import Keyring
import LMDB
import Secrets
import State

// Decrypts, encrypts and encodes the copies of secrets that travel between regions with plaintext values.

extension ReplicaQueries {
    /// Decrypts the values of a pending delivery.
    package func decryptDelivery(_ delivery: PendingDelivery, withAuthors: Bool = false) throws -> SecretCopy<
        SecretBytes
    > {
        let arn = store.scope.arn(account: delivery.copy.account, delivery.copy.secret)
        return try delivery.copy.mapValues(keepingAuthors: withAuthors) { version, value in
            try store.secrets.valueCipher.plaintext(
                of: value, version: version.id, kind: version.kind, createdAt: version.createdAt, in: arn,
                under: try store.kms.material(of: value))
        }
    }

    /// Encrypts a received copy under the replica's key. If the key is unusable, the values are omitted and `apply`
    /// reports the reason.
    package func encryptedReplica(of copy: SecretCopy<SecretBytes>) throws -> SecretCopy<ReplicaValue> {
        do {
            return encrypt(copy, under: try store.kms.material(ofKeyNamed: try keyName(for: copy), for: copy.account))
        } catch is KeyFailure {
            return copy.mapValues { _, _ -> ReplicaValue? in nil }
        }
    }

    private func keyName(for copy: SecretCopy<SecretBytes>) throws -> String? {
        if case .stored(let content) = copy.change, !content.keepsExistingKey { return content.kmsKeyID }
        return try store.environment.read { txn -> String? in
            guard
                let localRecord = try store.accountReplicas.record(
                    of: store.scope.arn(account: copy.account, copy.secret), in: txn),
                localRecord.hasOwnKey
            else { return nil }
            // A local secret that the replica replaces does not pass on its key.
            return try replication(of: localRecord.number, in: txn)?.primaryRegion == nil ? nil : localRecord.kmsKeyID
        }
    }

    func encrypt(_ copy: SecretCopy<SecretBytes>, under material: KeyMaterial?) -> SecretCopy<ReplicaValue> {
        let arn = store.scope.arn(account: copy.account, copy.secret)
        return copy.mapValues { version, value in
            let newVersion = store.secrets.valueCipher.newVersion(
                version.id, (version.kind, value), of: arn, at: version.createdAt, under: material)
            return ReplicaValue(value: newVersion.value, fingerprint: newVersion.fingerprint, expiry: newVersion.expiry)
        }
    }
}

extension [SecretCopy<SecretBytes>]: PlaintextMessage {
    package func encode() -> SecretBytes { encodeAsSecretBytes() }

    package func write(to writer: inout some ByteWriter) {
        writer.write(list: self) { writer, copy in
            writer.write(copy) { $0.write(field: $1.bytes) }
        }
    }

    package init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                try reader.secretCopy { reader throws(DecodingFailure) in
                    SecretBytes(copying: try reader.take(try reader.count(max: StateLimits.valueBytesMax)))
                }
            }
        }
    }
}
