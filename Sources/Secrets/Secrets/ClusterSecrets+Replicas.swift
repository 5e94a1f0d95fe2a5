package import ByteCodec
internal import Keyring
package import OpenSSL
package import SecretStore

/// Secrets on their way to another region. Their values are open only between the two nodes that pass them on.
extension ClusterSecrets {
    /// Decrypts what is to be delivered.
    package func open(_ delivery: PendingDelivery) throws -> SecretCopy<SecretBytes> {
        let arn = arn(of: delivery.copy)
        return try delivery.copy.mapValues { version, value in
            try store.keyring.decrypt(
                value,
                for: ValueContext(
                    arn: arn.description, versionID: version.id.rawValue, kind: version.kind,
                    createdAtMilliseconds: version.createdAt.millisecondsSince1970))
        }
    }

    /// Encrypts what was delivered, under the keys of this cluster and for the replica's own ARN.
    package func replica(of copy: SecretCopy<SecretBytes>) -> SecretCopy<ReplicaValue> {
        let arn = arn(of: copy)
        return copy.mapValues { version, value in
            let new = NewVersion(version.id, (version.kind, value), of: arn, at: version.createdAt, keyring: store.keyring)
            return ReplicaValue(value: new.value, fingerprint: new.fingerprint)
        }
    }

    private func arn(of copy: SecretCopy<some Sendable>) -> SecretARN { store.scope.arn(account: copy.account, copy.secret) }
}

extension [SecretCopy<SecretBytes>]: OpenMessage {
    package func write(to writer: inout some ByteWriter) {
        writer.write(list: self) { writer, copy in
            writer.write(copy) { $0.write(field: $1.bytes) }
        }
    }

    package init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.list(max: Limits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                try reader.secretCopy { reader throws(DecodingFailure) in
                    SecretBytes(copying: try reader.take(try reader.count(max: Limits.valueBytesMax)))
                }
            }
        }
    }
}
