package import ByteCodec
package import Crypto
package import Keyring
import Rotation
package import Secrets
package import State

/// A message about one secret from one region to another. Only the value type changes along the way: encrypted for the
/// sending region, plaintext between the two nodes, and encrypted for the receiving region (``ReplicaValue``).
package struct SecretCopy<Value: Sendable>: Sendable {
    package enum Change: Sendable {
        /// The replica must match this content.
        case stored(Content)
        /// Values that are sent ahead of the secret's content, because the secret is too large for one batch. Their
        /// labels follow in the last part.
        case values([Version])
        /// The replica must be removed.
        case removed
        /// The sender took over the secret, and has deleted it. Since ``FeatureLevel/v0_10``.
        case primaryDeleted(TakeoverClaim)
        /// The replica that was requested at the log index `requestIndex` was promoted, so its primary must forget it. A
        /// `requestIndex` of 0 means that a former primary declines to follow the region that took over.
        case detached(requestIndex: UInt64)
        /// Asks the primary to send the secret again, whatever its state in the asking region.
        case resendRequested
        /// The replica was last read on that day. Since ``FeatureLevel/v0_7``.
        case read(UTCDay)
        /// Only the attributes that control access to the replica, sent while its values cannot be delivered. Since
        /// ``FeatureLevel/v0_9``.
        case accessAttributes(CopiedAccessAttributes)
        /// Like `accessAttributes`, with the primary's scheduled deletion, if any. Since ``FeatureLevel/v0_10``.
        case attributesAndDeletion(CopiedAccessAttributes, SecretRecord.Deletion?)
    }

    /// The primary's content, and its settings for this replica.
    package struct Content: Sendable {
        /// The primary's log index at which the replica was requested.
        package var requestIndex: UInt64
        var conflictPolicy: SecretReplication.ConflictPolicy
        /// The epoch of the promotion that made the sender the primary; 0 if the role never moved.
        package var promotionEpoch: UInt32 = 0
        /// The primary's other replicas.
        package var otherReplicas: [ReplicaRequest.Target] = []
        var kmsKeyID: String?
        var description: String?
        var type: String?
        var tags: [Tag]?
        var policy: String?
        /// The labelled versions, in the order in which they were written.
        package var versions: [Version]
        var rotation: ReplicatedRotation?
        /// The `overwriteDigest` of the existing secret that the caller may overwrite. Since ``FeatureLevel/v0_9``.
        var expectedDigest: Digest?
        /// See ``SecretReplication/Replica/isRuleReplica``. Since ``FeatureLevel/v0_10``.
        package var isRuleReplica = false
        /// The primary's scheduled deletion. Since ``FeatureLevel/v0_10``.
        var deletion: SecretRecord.Deletion?

        /// What the copy says about the sender's role.
        func claim(of source: CopySource) -> PrimaryClaim {
            let origin = SecretReplication.Origin(
                region: source.region, requestIndex: requestIndex, promotionEpoch: promotionEpoch,
                otherReplicas: otherReplicas, isRuleReplica: isRuleReplica)
            return PrimaryClaim(origin: origin, conflictPolicy: conflictPolicy, source: source)
        }
    }

    package struct Version: Sendable {
        package var id: VersionID
        package var kind: ValueKind
        package var createdAt: Timestamp
        var labels: [StagingLabel]
        /// Nil if the other region already has the value.
        package var value: Value?
        /// Sent only with the value. Since ``FeatureLevel/v0_9``.
        var author: String?
    }

    package var account: AccountID
    package var secret: SecretReference
    package var change: Change
    package var header: CopyHeader?

    package init(account: AccountID, secret: SecretReference, change: Change, header: CopyHeader? = nil) {
        self.account = account
        self.secret = secret
        self.change = change
        self.header = header
    }

    package var attribution: ChangeAttribution? { header?.attribution }

    /// Whether the copy only reports a read. Reads are not changes: they do not count as lag, and are not audited as
    /// system events.
    package var isReadNotification: Bool { if case .read = change { true } else { false } }
}

/// The attributes of a primary that policies evaluate.
package struct CopiedAccessAttributes: Equatable, Sendable {
    package var type: String?
    package var tags: [Tag]?
    package var policy: String?

    package init(type: String? = nil, tags: [Tag]? = nil, policy: String? = nil) {
        self.type = type
        self.tags = tags
        self.policy = policy
    }
}

extension SecretCopy.Content {
    var accessAttributes: CopiedAccessAttributes { CopiedAccessAttributes(type: type, tags: tags, policy: policy) }
}

extension SecretCopy: Equatable where Value: Equatable {}
extension SecretCopy.Change: Equatable where Value: Equatable {}
extension SecretCopy.Content: Equatable where Value: Equatable {}
extension SecretCopy.Version: Equatable where Value: Equatable {}

/// A value as encrypted for the replica's region.
package struct ReplicaValue: Equatable, Sendable {
    package var value: EncryptedValue
    /// The version's keyed hash, which distinguishes a retry from a reused token. See ``NewVersion/fingerprint``.
    package var fingerprint: Digest
    /// Extracted by the node that encrypted the value for the replica. The primary's region does not send it.
    package var expiry: Expiry?

    package init(value: EncryptedValue, fingerprint: Digest, expiry: Expiry? = nil) {
        self.value = value
        self.fingerprint = fingerprint
        self.expiry = expiry
    }
}

extension SecretCopy {
    /// Returns a copy with each value transformed by `body`. Returning nil drops the value.
    package func mapValues<New>(keepingAuthors: Bool = true, _ body: (Version, Value) throws -> New?) rethrows
        -> SecretCopy<New>
    {
        func map(_ versions: [Version]) throws -> [SecretCopy<New>.Version] {
            try versions.map { version in
                let value = try version.value.flatMap { try body(version, $0) }
                return SecretCopy<New>.Version(
                    id: version.id, kind: version.kind, createdAt: version.createdAt, labels: version.labels,
                    value: value,
                    author: keepingAuthors && value != nil ? version.author : nil)
            }
        }
        let change: SecretCopy<New>.Change =
            switch change {
            case .stored(let content):
                .stored(
                    SecretCopy<New>.Content(
                        requestIndex: content.requestIndex, conflictPolicy: content.conflictPolicy,
                        promotionEpoch: content.promotionEpoch,
                        otherReplicas: content.otherReplicas,
                        kmsKeyID: content.kmsKeyID, description: content.description, type: content.type,
                        tags: content.tags, policy: content.policy,
                        versions: try map(content.versions), rotation: content.rotation,
                        expectedDigest: content.expectedDigest, isRuleReplica: content.isRuleReplica,
                        deletion: content.deletion))
            case .values(let versions): .values(try map(versions))
            case .removed: .removed
            case .primaryDeleted(let claim): .primaryDeleted(claim)
            case .detached(let requestIndex): .detached(requestIndex: requestIndex)
            case .resendRequested: .resendRequested
            case .read(let day): .read(day)
            case .accessAttributes(let protection): .accessAttributes(protection)
            case .attributesAndDeletion(let attributes, let deletion): .attributesAndDeletion(attributes, deletion)
            }
        return SecretCopy<New>(account: account, secret: secret, change: change, header: header)
    }
}

// MARK: Coding

/// The tag in `account | name | suffix | header, if any | tag | members`, the encoding used both between regions and in
/// the receiver's log.
private enum CopyTag: UInt8 {
    case stored = 1
    case values = 2
    case removed = 3
    case detached = 4
    case resendRequested = 5
    case read = 6
    /// Like `stored`, followed by the digest of the secret to overwrite.
    case storedOverwriting = 7
    case accessAttributes = 8
    case attributesAndDeletion = 9
    case primaryDeleted = 10
}

/// Set in a copy's conflict policy byte if a scheduled deletion follows its rotation.
private let deletionBit: UInt8 = 0x20

extension ByteWriter {
    /// - Parameter writeValue: Writes one value, including a length prefix if it needs one.
    package mutating func write<Value>(_ copy: SecretCopy<Value>, _ writeValue: (inout Self, Value) -> Void) {
        write(copy.account)
        write(copy.secret)
        copy.header?.write(to: &self)
        switch copy.change {
        case .stored(let content):
            write((content.expectedDigest == nil ? CopyTag.stored : .storedOverwriting).rawValue)
            write(content.requestIndex)
            let flags = (content.isRuleReplica ? standbyRuleBit : 0) | (content.deletion == nil ? 0 : deletionBit)
            write(content.conflictPolicy.rawValue | flags)
            write(content.promotionEpoch)
            write(content.otherReplicas)
            write(optional: content.kmsKeyID) { $0.write($1) }
            write(optional: content.description) { $0.write($1) }
            write(content.accessAttributes)
            write(list: content.versions) { $0.write($1, writeValue) }
            write(optional: content.rotation) { $0.write($1) }
            if let deletion = content.deletion { write(deletion) }
            if let replaces = content.expectedDigest { write(replaces) }
        case .values(let versions):
            write(CopyTag.values.rawValue)
            write(list: versions) { $0.write($1, writeValue) }
        case .removed: write(CopyTag.removed.rawValue)
        case .primaryDeleted(let claim):
            write(CopyTag.primaryDeleted.rawValue)
            claim.write(to: &self)
        case .detached(let requestIndex):
            write(CopyTag.detached.rawValue)
            write(requestIndex)
        case .resendRequested: write(CopyTag.resendRequested.rawValue)
        case .read(let day):
            write(CopyTag.read.rawValue)
            write(day)
        case .accessAttributes(let protection):
            write(CopyTag.accessAttributes.rawValue)
            write(protection)
        case .attributesAndDeletion(let attributes, let deletion):
            write(CopyTag.attributesAndDeletion.rawValue)
            write(attributes)
            write(optional: deletion) { $0.write($1) }
        }
    }

    private mutating func write(_ deletion: SecretRecord.Deletion) {
        write(deletion.requestedAt)
        write(deletion.date)
    }

    package mutating func write(_ attributes: CopiedAccessAttributes) {
        write(optional: attributes.type) { $0.write($1) }
        write(optional: attributes.tags) { $0.write(list: $1) { $0.write($1) } }
        write(optional: attributes.policy) { $0.write($1) }
    }

    private mutating func write<Value>(_ version: SecretCopy<Value>.Version, _ writeValue: (inout Self, Value) -> Void)
    {
        write(version.id)
        write(version.kind, nil, author: version.value == nil ? nil : version.author)
        write(version.createdAt)
        write(list: version.labels) { $0.write($1) }
        write(optional: version.value, writeValue)
    }
}

extension ByteReader {
    /// - Parameter readValue: Reads what `writeValue` wrote.
    package mutating func secretCopy<Value>(
        _ readValue: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> SecretCopy<Value> {
        let account = try account()
        let secret = try reference()
        let header = try CopyHeader.read(from: &self)
        guard let tag = CopyTag(rawValue: try number()) else { throw .unknownValue }
        let change: SecretCopy<Value>.Change
        switch tag {
        case .stored, .storedOverwriting:
            let requestIndex = try number(UInt64.self)
            let flags = try number(UInt8.self)
            guard
                let conflictPolicy = SecretReplication.ConflictPolicy(rawValue: flags & ~(standbyRuleBit | deletionBit))
            else { throw .unknownValue }
            var content = SecretCopy<Value>.Content(
                requestIndex: requestIndex, conflictPolicy: conflictPolicy, promotionEpoch: try number(),
                otherReplicas: try otherReplicas(),
                kmsKeyID: try optionalText(max: StateLimits.kmsKeyIDBytesMax),
                description: try optionalText(max: StateLimits.descriptionBytesMax), versions: []
            )
            content.isRuleReplica = flags & standbyRuleBit != 0
            let attributes = try copiedAccessAttributes()
            content.type = attributes.type
            content.tags = attributes.tags
            content.policy = attributes.policy
            content.versions = try copiedVersions(readValue)
            if try flag() { content.rotation = try read(ReplicatedRotation.self) }
            if flags & deletionBit != 0 { content.deletion = try scheduledDeletion() }
            if tag == .storedOverwriting { content.expectedDigest = try digest() }
            // A version without a label would be unreachable.
            guard content.versions.allSatisfy({ !$0.labels.isEmpty }) else { throw .unknownValue }
            change = .stored(content)
        case .values: change = .values(try copiedVersions(readValue))
        case .removed: change = .removed
        case .primaryDeleted: change = .primaryDeleted(try takeoverClaim())
        case .detached: change = .detached(requestIndex: try number())
        case .resendRequested: change = .resendRequested
        case .read: change = .read(try day())
        case .accessAttributes: change = .accessAttributes(try copiedAccessAttributes())
        case .attributesAndDeletion:
            change = .attributesAndDeletion(try copiedAccessAttributes(), try flag() ? try scheduledDeletion() : nil)
        }
        return SecretCopy(account: account, secret: secret, change: change, header: header)
    }

    private mutating func scheduledDeletion() throws(DecodingFailure) -> SecretRecord.Deletion {
        SecretRecord.Deletion(requestedAt: try timestamp(), date: try timestamp())
    }

    package mutating func copiedAccessAttributes() throws(DecodingFailure) -> CopiedAccessAttributes {
        CopiedAccessAttributes(
            type: try optionalText(max: StateLimits.typeBytesMax),
            tags: try optional { reader throws(DecodingFailure) in
                try reader.list(max: StateLimits.tagsPerSecretMax) { reader throws(DecodingFailure) in try reader.tag()
                }
            },
            policy: try optionalText(max: StateLimits.policyBytesMax))
    }

    private mutating func copiedVersions<Value>(
        _ readValue: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> [SecretCopy<Value>.Version] {
        let versions = try list(max: StateLimits.totalLabelsPerSecretMax) { reader throws(DecodingFailure) in
            let id = try reader.versionID()
            guard case (let kind, nil, let author) = try reader.kindExpiryAndAuthor() else { throw .unknownValue }
            return SecretCopy<Value>.Version(
                id: id, kind: kind, createdAt: try reader.timestamp(),
                labels: try reader.labels(max: StateLimits.totalLabelsPerSecretMax),
                value: try reader.optional(readValue), author: author)
        }
        // Rejects a duplicate version ID or label, because this input comes from another cluster and a stored record
        // with duplicates could not be decoded again.
        let labels = versions.flatMap(\.labels)
        guard Set(versions.map(\.id)).count == versions.count, Set(labels).count == labels.count else {
            throw .unknownValue
        }
        return versions
    }
}
