package import ByteCodec
import Keyring
package import OpenSSL

// Copies of secrets between two nodes, with open values. In this module, because the compiler specialises `SecretCopy` for no other.

extension SecretStore {
    /// Decrypts what is to be delivered.
    package func open(_ delivery: PendingDelivery) throws -> SecretCopy<SecretBytes> {
        let arn = scope.arn(account: delivery.copy.account, delivery.copy.secret).description
        return try delivery.copy.mapValues { version, value in
            let time = version.createdAt.millisecondsSince1970
            return try keyring.decrypt(
                value, for: ValueContext(arn: arn, versionID: version.id.rawValue, kind: version.kind, createdAtMilliseconds: time))
        }
    }
}

extension [SecretCopy<SecretBytes>]: OpenMessage {
    package func encode() -> SecretBytes { inWipedMemory() }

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
