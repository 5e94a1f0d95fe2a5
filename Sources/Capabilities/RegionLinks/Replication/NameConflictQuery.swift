package import ByteCodec
package import Crypto
import LMDB
package import Replicas
import Rotation
package import Secrets
package import State

/// Asks another region for the secrets that already have certain names there. The response has the
/// attributes that policies evaluate.
///
///     request:   list of (account | name)
///     response:  list of optional (suffix | primary region | type | tags | policy | rotation function),
///                for as many names as fit
package enum NameConflictQuery {
    package static func encodeRequest(_ keys: [SecretKey]) -> SecretBytes {
        var bytes: [UInt8] = []
        bytes.write(list: keys) {
            $0.write($1.account)
            $0.write($1.name)
        }
        return bytes.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    /// - Parameter scope: The ARN scope of the responding region.
    /// - Returns: The results for a non-empty prefix of `keys`; the rest did not fit in the response. An element is nil
    ///   if the name is free.
    package static func decodeResponse(_ answer: RawSpan, to keys: [SecretKey], in scope: ARNScope)
        throws(DecodingFailure) -> [SecretAccessAttributes?]
    {
        try ByteReader.decode(answer) { reader throws(DecodingFailure) in
            var conflictingSecrets: [SecretAccessAttributes?] = []
            for key in keys.prefix(try reader.count(max: keys.count)) {
                conflictingSecrets.append(
                    try reader.optional { reader throws(DecodingFailure) in
                        try reader.conflictingSecret(of: key, in: scope)
                    })
            }
            guard !conflictingSecrets.isEmpty else { throw .truncated }
            return conflictingSecrets
        }
    }
}

extension ReplicaQueries {
    /// Returns the access-control attributes of the named secret; nil if it does not exist or is already a replica from
    /// `region`.
    package func conflictingSecret(of key: SecretKey, for region: String) throws -> SecretAccessAttributes? {
        try store.environment.read { txn -> SecretAccessAttributes? in
            guard let record = try store.secrets.record(key, in: txn),
                try replication(of: record.number, in: txn)?.isReplica(of: region) != true
            else {
                return nil
            }
            return try store.secrets.accessAttributes(of: record, in: txn)
        }
    }

    /// Builds the response to ``NameConflictQuery/encodeRequest(_:)``.
    package func answerNameConflictQuery(_ request: RawSpan, for region: String) throws -> [UInt8] {
        let keys = try ByteReader.decode(request) { reader throws(DecodingFailure) in
            try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                SecretKey(account: try reader.account(), name: try reader.name())
            }
        }
        var entries: [UInt8] = []
        var count: Int = 0
        for key in keys where entries.count < StateLimits.deliveryBytesMax {
            entries.write(optional: try conflictingSecret(of: key, for: region)) { $0.write(conflictingSecret: $1) }
            count += 1
        }
        var answer: [UInt8] = []
        answer.write(count: count)
        return answer + entries
    }
}

extension ByteWriter {
    fileprivate mutating func write(conflictingSecret: SecretAccessAttributes) {
        write(conflictingSecret.arn.suffix)
        write(conflictingSecret.primaryRegion)
        write(
            CopiedAccessAttributes(
                type: conflictingSecret.type, tags: conflictingSecret.tags, policy: conflictingSecret.policy))
        write(optional: conflictingSecret.rotationFunction) { $0.write($1) }
    }
}

extension ByteReader {
    fileprivate mutating func conflictingSecret(of key: SecretKey, in scope: ARNScope) throws(DecodingFailure)
        -> SecretAccessAttributes
    {
        let suffix = try suffix()
        let primaryRegion = try regionName()
        let attributes = try copiedAccessAttributes()
        return SecretAccessAttributes(
            arn: scope.arn(account: key.account, SecretReference(name: key.name, suffix: suffix)),
            primaryRegion: primaryRegion, type: attributes.type,
            tags: attributes.tags ?? [], policy: attributes.policy,
            rotationFunction: try optionalText(max: StateLimits.functionARNBytesMax))
    }
}
