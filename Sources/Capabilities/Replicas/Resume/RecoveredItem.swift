package import ByteCodec
package import Crypto
package import ParameterStore
package import Secrets
package import State

/// A replica on its way back to its restored primary. Values are plaintext on the link, and encrypted in the log. A
/// large item travels in parts, each with all metadata and some values. Since ``FeatureLevel/v0_11``.
package struct RecoveredItem<SecretPayload: Sendable, ParameterPayload: Sendable>: Sendable {
    package enum Content: Sendable {
        case secret(SecretKey, ARNSuffix, SecretCopy<SecretPayload>.Content)
        case parameter(ParameterID, ARNSuffix, ParameterContent<ParameterPayload>)
    }

    package var source: RecoverySource
    package var content: Content

    package var resource: ReplicatedResource {
        switch content {
        case .secret(let key, let suffix, _): .secret(key, suffix)
        case .parameter(let id, let suffix, _): .parameter(id, suffix)
        }
    }
}

extension RecoveredItem.Content: Equatable where SecretPayload: Equatable, ParameterPayload: Equatable {}
extension RecoveredItem: Equatable where SecretPayload: Equatable, ParameterPayload: Equatable {}

package typealias PlaintextRecoveredItem = RecoveredItem<SecretBytes, SecretBytes>
package typealias EncryptedRecoveredItem = RecoveredItem<ReplicaValue, ParameterValue>

/// What a replica knows about its replication. See ``SecretReplication/Origin``.
package struct RecoverySource: Equatable, Sendable {
    var position: TimelinePosition
    var requestIndex: UInt64
    var promotionEpoch: UInt32
    var isRuleReplica: Bool
    /// The KMS key that a requested replica has in its own region.
    var replicaKeyID: String?
    var otherReplicas: [ReplicaRequest.Target]
}

// MARK: Coding

extension RecoveredItem {
    /// Writes `source | kind | content`.
    fileprivate func write<Writer: ByteWriter>(
        to writer: inout Writer, secret writeSecret: (inout Writer, SecretCopy<SecretPayload>) -> Void,
        parameterValue writeValue: (inout Writer, ParameterPayload) -> Void
    ) {
        writer.write(source.position)
        writer.write(source.requestIndex)
        writer.write(source.promotionEpoch)
        writer.write(source.isRuleReplica)
        writer.write(optional: source.replicaKeyID) { $0.write($1) }
        writer.write(source.otherReplicas)
        writer.write(resource.kind.rawValue)
        switch content {
        case .secret(let key, let suffix, let content): writeSecret(&writer, SecretCopy(key, suffix, content))
        case .parameter(let id, let suffix, let content):
            writer.write(id)
            writer.write(suffix.rawValue)
            content.write(to: &writer, value: writeValue)
        }
    }

    fileprivate init(
        from reader: inout ByteReader,
        secret readSecret: (inout ByteReader) throws(DecodingFailure) -> SecretCopy<SecretPayload>,
        parameterValue readValue: (inout ByteReader) throws(DecodingFailure) -> ParameterPayload
    ) throws(DecodingFailure) {
        source = RecoverySource(
            position: try reader.timelinePosition(), requestIndex: try reader.number(),
            promotionEpoch: try reader.number(), isRuleReplica: try reader.flag(),
            replicaKeyID: try reader.optionalText(max: StateLimits.kmsKeyIDBytesMax),
            otherReplicas: try reader.otherReplicas())
        switch try reader.enumCase() as ReplicatedResource.Kind {
        case .secret: content = try Content(try readSecret(&reader))
        case .parameter:
            content = .parameter(
                try reader.parameterID(), try reader.suffix(), try ParameterContent(from: &reader, value: readValue))
        }
    }
}

extension RecoveredItem.Content {
    /// - Throws: If the copy is not a secret's whole content.
    init(_ copy: SecretCopy<SecretPayload>) throws(DecodingFailure) {
        guard case .stored(let content) = copy.change else { throw .unknownValue }
        self = .secret(SecretKey(account: copy.account, name: copy.secret.name), copy.secret.suffix, content)
    }
}

extension SecretCopy {
    init(_ key: SecretKey, _ suffix: ARNSuffix, _ content: Content) {
        self.init(
            account: key.account, secret: SecretReference(name: key.name, suffix: suffix), change: .stored(content))
    }
}

extension PlaintextRecoveredItem {
    package func write(to writer: inout some ByteWriter) {
        write(
            to: &writer, secret: { writer, copy in writer.write(copy) { $0.write(field: $1.bytes) } },
            parameterValue: { $0.write(field: $1.bytes) })
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        func readValue(_ reader: inout ByteReader, max: Int) throws(DecodingFailure) -> SecretBytes {
            SecretBytes(copying: try reader.take(try reader.count(max: max)))
        }
        try self.init(from: &reader) { reader throws(DecodingFailure) in
            try reader.secretCopy { reader throws(DecodingFailure) in
                try readValue(&reader, max: StateLimits.valueBytesMax)
            }
        } parameterValue: { reader throws(DecodingFailure) in
            try readValue(&reader, max: ParameterValue.plaintextBytesMax)
        }
    }

    /// Estimates the size in bytes, on the link and in the primary's log.
    package var byteCount: Int {
        var counter = ByteCounter()
        write(to: &counter)
        switch content {
        case .secret(_, _, let content): return counter.count + 384 * content.versions.count
        case .parameter(_, _, let content): return counter.count + content.byteCount { _ in 0 }
        }
    }
}

extension EncryptedRecoveredItem {
    package func write(to bytes: inout [UInt8]) {
        write(to: &bytes, secret: { $0.write(replica: $1) }, parameterValue: { $0.write($1) })
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(from: &reader) { reader throws(DecodingFailure) in
            try reader.replicaCopy()
        } parameterValue: { reader throws(DecodingFailure) in
            try reader.parameterValue()
        }
    }

    package var wrappedKeys: [WrappedKey] {
        switch content {
        case .secret(let key, let suffix, let content): SecretCopy(key, suffix, content).wrappedKeys
        case .parameter(let id, _, let content): content.wrappedKeys(of: id)
        }
    }
}
