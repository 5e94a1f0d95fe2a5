package import ByteCodec
package import LMDB
package import State

/// A secret as of its last change, with everything needed to decide which watchers may see the change. It contains no
/// value.
package struct ChangedSecret: ChangedResource {
    package struct Version: Equatable, Sendable {
        package var id: VersionID
        package var labels: [StagingLabel]
        /// The key that its value is encrypted under.
        var keyReference: String
    }

    package static var removalsTable: TableDescription { .removals }

    package var index: UInt64
    package var changedAt: Timestamp
    /// Scheduled for deletion, or removed.
    package var isDeleted: Bool
    var accessAttributes: SecretAccessAttributes
    /// The secret's `KmsKeyId` if it uses the default key. It decides whether a caller of another account may read the
    /// secret, which only a legacy key ID allows.
    var defaultKeyName: String?
    /// The `KmsKeyId` of a secret with a key of its own. Not kept for a removed secret.
    var ownKeyName: String?
    /// Only the labelled versions.
    package var versions: [Version]

    package var arn: SecretARN { accessAttributes.arn }
    package var resource: ResourceKey { SecretKey(account: arn.account, name: arn.name).resource }
}

extension SecretQueries {
    func changedSecret(_ record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> ChangedSecret {
        var versions: [ChangedSecret.Version] = []
        for version in record.versions where version.isLabelled {
            // A damaged value must not keep its secret from being removed.
            guard let row = try store.tables.values.raw.get(StateKeys.number(version.valueNumber).span.bytes, in: txn),
                let reference = try? ValueRow.keyReference(decoding: row)
            else { continue }
            versions.append(ChangedSecret.Version(id: version.id, labels: version.labels, keyReference: reference))
        }
        return ChangedSecret(
            index: record.changeIndex, changedAt: record.changedAt, isDeleted: record.deletion != nil,
            accessAttributes: try accessAttributes(of: record, in: txn),
            defaultKeyName: record.hasOwnKey ? nil : record.kmsKeyID,
            ownKeyName: record.hasOwnKey ? record.kmsKeyID : nil,
            versions: versions)
    }
}

extension Transition {
    /// Call it before a change of the secret's policy or tags.
    package func recordFormerState(of key: SecretKey, in txn: borrowing WriteTransaction) {
        store.changeFeed.recordFormerState(at: index) {
            try store.secrets.record(key, in: txn).map { try store.secrets.changedSecret($0, in: txn) }
        }
    }
}

/// The row of a removed secret: `format | index | time | ARN | primary region | type | tags | policy | function |
/// default key | versions`.
extension ChangedSecret {
    private static let format: UInt8 = 1
    /// The same layout, for a replica under a standby rule. Since ``FeatureLevel/v0_10``.
    private static let ruleReplicaFormat: UInt8 = 2

    package func encode(to writer: inout [UInt8]) {
        writer.write(accessAttributes.isRuleReplica ? Self.ruleReplicaFormat : Self.format)
        writer.write(index)
        writer.write(changedAt)
        writer.write(arn)
        writer.write(accessAttributes.primaryRegion)
        writer.write(optional: accessAttributes.type) { $0.write($1) }
        writer.write(list: accessAttributes.tags) { $0.write($1) }
        for text in [accessAttributes.policy, accessAttributes.rotationFunction, defaultKeyName] {
            writer.write(optional: text) { $0.write($1) }
        }
        writer.write(list: versions) {
            $0.write($1.id)
            $0.write(list: $1.labels) { $0.write($1) }
            $0.write($1.keyReference)
        }
    }

    package init(decodingRemoved bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            let format = try reader.number(UInt8.self)
            guard format == Self.format || format == Self.ruleReplicaFormat else { throw .unknownValue }
            let index = try reader.number(UInt64.self)
            let time = try reader.timestamp()
            var accessAttributes = SecretAccessAttributes(
                arn: try reader.arn(), primaryRegion: try reader.text(max: StateLimits.regionBytesMax),
                type: try reader.optionalText(max: StateLimits.typeBytesMax),
                tags: try reader.list(max: StateLimits.tagsPerSecretMax) { reader throws(DecodingFailure) in
                    try reader.tag()
                },
                policy: try reader.optionalText(max: .max), rotationFunction: try reader.optionalText(max: .max))
            accessAttributes.isRuleReplica = format == Self.ruleReplicaFormat
            return ChangedSecret(
                index: index, changedAt: time, isDeleted: true, accessAttributes: accessAttributes,
                defaultKeyName: try reader.optionalText(max: StateLimits.kmsKeyIDBytesMax),
                versions: try reader.list(max: StateLimits.totalLabelsPerSecretMax) { reader throws(DecodingFailure) in
                    Version(
                        id: try reader.versionID(), labels: try reader.labels(max: StateLimits.totalLabelsPerSecretMax),
                        keyReference: try reader.text(max: StateLimits.keyReferenceBytesMax))
                })
        }
    }
}
