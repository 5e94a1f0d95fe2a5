import ByteCodec
package import Crypto
package import Keyring
package import State

/// Everything about one secret but its values, its resource policy and the versions that have lost their last label: one sealed row.
///
/// Lists, `DescribeSecret` and reads show what is in it, and a write changes it. So it costs what the secret has labels, not what it has versions.
/// Whoever needs another version loads it (``SecretQueries/load(_:into:in:)``).
///
/// A value, without any I/O: `apply` loads it, changes it by the rules in its extensions, and stores it.
package struct SecretRecord: Equatable, Sendable {
    /// The secret's number in this cluster: never reused, and the order of creation. Keys its other rows.
    package var number: UInt64
    package var account: AccountID
    package var name: SecretName
    package var suffix: ARNSuffix
    /// Never changes.
    package var createdAt: Timestamp
    /// Strictly increases with every modification, also when the clocks of proposers do not.
    package var changedAt: Timestamp
    /// Of the entry of the log that made the secret, or last moved ``changedAt``; 0 if that was below ``FeatureLevel/v0_9``. For watchers.
    package var changeIndex: UInt64 = 0
    /// The last UTC day on which the value was read; nil if it never was.
    package var lastAccessedDay: UTCDay?
    /// Not nil while the secret is scheduled for deletion.
    package var deletion: Deletion?
    /// nil when never given or given as "".
    package var description: String?
    /// As the caller wrote it; nil for the default key.
    package var kmsKeyID: String?
    /// Whether ``kmsKeyID`` named a KMS key when it was set. What was set below ``FeatureLevel/v0_6`` is a mere name, over the default key.
    package var hasOwnKey = false
    /// Whether clients may not read the values: this standby replica has no match for its primary's KMS key.
    /// Since ``FeatureLevel/v0_10``.
    package var areValuesWithheld = false
    /// Partner of an external secret.
    package var type: String?
    /// In the order they were added. nil if the secret never had a tag; empty after the last one was removed: AWS shows the difference.
    package var tags: [Tag]?
    /// Those with labels, and of the others those that were loaded; in the order they were written.
    package var versions: [SecretVersion]
    /// The other versions, which have no labels.
    package var others = UnlabelledVersions.separateRows(VersionIndex())
    /// What followers have attached of their own rows. No part of this row, and empty where nobody has asked.
    package var annexes = SecretAnnexes()

    /// A scheduled deletion.
    package struct Deletion: Equatable, Sendable {
        /// When it was requested: the `DeletedDate` of Describe and List (reference, section 2.4).
        package var requestedAt: Timestamp
        /// When the secret goes: the `DeletionDate` of DeleteSecret.
        package var date: Timestamp

        package init(requestedAt: Timestamp, date: Timestamp) {
            self.requestedAt = requestedAt
            self.date = date
        }
    }

    package var reference: SecretReference { SecretReference(name: name, suffix: suffix) }
    package var key: SecretKey { SecretKey(account: account, name: name) }

    /// The version that has a label.
    package func version(labelled label: StagingLabel) -> SecretVersion? { versions.first { $0.labels.contains(label) } }

    package func version(_ id: VersionID) -> SecretVersion? { versions.first { $0.id == id } }

    /// Moves ``changedAt`` on: to the mutation's time, or a millisecond beyond the last change if that clock lags.
    /// A date that a wrong clock has left over a day ahead is replaced, except by a restoration, which predicts the
    /// date for the condition of its next write.
    package mutating func touch(by mutation: Mutation) {
        let isWrong = mutation.level >= .v0_12 && changedAt > mutation.latestTime.adding(days: 1)
        changedAt = isWrong && !mutation.isRestoration ? mutation.at : max(mutation.at, changedAt.adding(milliseconds: 1))
    }
}

/// One version of a secret's value, without the value.
package struct SecretVersion: Equatable, Sendable {
    package var id: VersionID
    /// The mutation's time, which the value is encrypted for.
    package var createdAt: Timestamp
    package var lastAccessedDay: UTCDay?
    /// Sorted by their bytes. Empty: the version is deprecated, hidden by default, and may be dropped when room is needed.
    package var labels: [StagingLabel]
    package var kind: ValueKind
    package var fingerprint: Digest
    /// Key of the value's row.
    package var valueNumber: UInt64
    /// What the secret called the default key when the version was encrypted. A KMS key is named by the value itself.
    package var kmsKeyID: String?
    /// What the node that wrote the value has found in it. Nil also for a value from before ``FeatureLevel/v0_9``.
    package var expiry: Expiry?
    /// The ARN of the caller who wrote the value. Nil for a value from before ``FeatureLevel/v0_9``.
    package var author: String?
    /// Key of its own row, if it has one: see ``VersionRow``.
    var rowNumber: UInt64?

    package init(
        id: VersionID, createdAt: Timestamp, lastAccessedDay: UTCDay? = nil, labels: [StagingLabel], kind: ValueKind, fingerprint: Digest,
        valueNumber: UInt64, kmsKeyID: String? = nil, expiry: Expiry? = nil, author: String? = nil, rowNumber: UInt64? = nil
    ) {
        self.id = id
        self.createdAt = createdAt
        self.lastAccessedDay = lastAccessedDay
        self.labels = labels
        self.kind = kind
        self.fingerprint = fingerprint
        self.valueNumber = valueNumber
        self.kmsKeyID = kmsKeyID
        self.expiry = expiry
        self.author = author
        self.rowNumber = rowNumber
    }

    package var isLabelled: Bool { !labels.isEmpty }
}

/// A version without labels, as its secret's row remembers it below ``FeatureLevel/v0_3``. The rest is in the row of its value, which is no sealed record.
package struct DeprecatedVersion: Equatable, Sendable {
    /// See ``VersionID/mark``: whoever looks for an id opens only rows that may have it.
    var mark: UInt32
    /// The first eight bytes of the hash of what the row of the value tells of the version: shows a row that was moved or altered.
    var check: UInt64
    var valueNumber: UInt64
    var createdAt: Timestamp
    var lastAccessedDay: UTCDay?
    var kmsKeyID: String?
}

extension DeprecatedVersion {
    init(_ version: SecretVersion) {
        var writer = [UInt8](capacity: 128)
        ValueRow.writeImmutableFields(version.id, version.createdAt, version.kind, version.fingerprint, to: &writer)
        let check = SHA256.hash(writer.span.bytes).withUnsafeBytes { UInt64(bigEndian: $0.loadUnaligned(as: UInt64.self)) }
        self.init(
            mark: version.id.mark, check: check, valueNumber: version.valueNumber, createdAt: version.createdAt,
            lastAccessedDay: version.lastAccessedDay, kmsKeyID: version.kmsKeyID)
    }
}

extension VersionID {
    /// The first four bytes of the id's SHA-256: what has another mark is another id.
    var mark: UInt32 { withUTF8 { SHA256.hash($0) }.withUnsafeBytes { UInt32(bigEndian: $0.loadUnaligned(as: UInt32.self)) } }
}

/// Name of a secret within the cluster.
package struct SecretKey: Hashable, Sendable {
    package var account: AccountID
    package var name: SecretName

    package init(account: AccountID, name: SecretName) {
        self.account = account
        self.name = name
    }

    package var resource: ResourceKey { ResourceKey(account: account, name: name.rawValue) }
}

extension Applier {
    /// Whether a read transaction that starts now shows every acknowledged change of `secret`.
    func isVisible(_ secret: SecretKey) -> Bool { isVisible(secret.resource) }
}

extension SecretRecord {
    /// A secret without any version, made at that time.
    package init(number: UInt64, _ key: SecretKey, suffix: ARNSuffix, at time: Timestamp) {
        self.init(number: number, account: key.account, name: key.name, suffix: suffix, createdAt: time, changedAt: time, versions: [])
    }
}
