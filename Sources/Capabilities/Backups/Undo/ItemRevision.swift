internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// The metadata by which a ``BackupHistory`` detects and classifies a change of a secret or parameter.
struct ItemRevision {
    struct Version: Equatable {
        /// A secret's version ID, or a parameter's version number.
        let id: String
        let createdAt: Timestamp
        let author: String?
    }

    /// What clients can change. A move of the primary leaves it as it is.
    struct Content: Equatable {
        var current: Version?
        /// Maps each label to its version's ID.
        var labels: [String: String]
        var tags: [Tag]
        var description: String?
        var policy: String?
        var isScheduledForDeletion = false
        var lastRotatedAt: Timestamp?
    }

    var content: Content
    var changeIndex: UInt64
    var changedAt: Timestamp?
    /// The ID of the version that was current before the present one.
    var previousVersion: String?
    /// Distinguishes the item from others that had its name. Nil for a parameter that was never replicated.
    var suffix: ARNSuffix?
    var replication: SecretReplication?
    /// The version that a running rotation creates.
    var rotationToken: String?

    /// Whether a rotation has changed the value since `earlier`, in this region or in the primary's.
    func isRotated(since earlier: ItemRevision) -> Bool {
        let current = content.current?.id
        let hasFinished = current != nil && current == earlier.rotationToken && current != earlier.content.current?.id
        return hasFinished || isRotated(after: earlier.content.lastRotatedAt)
    }

    /// Tests for inequality, since the dates may come from the clocks of two regions.
    func isRotated(after lastRotatedAt: Timestamp?) -> Bool {
        content.lastRotatedAt != nil && content.lastRotatedAt != lastRotatedAt
    }

    /// Whether the current version was written after the last rotation.
    var isOverwrittenSinceRotation: Bool {
        guard let current = content.current, let lastRotatedAt = content.lastRotatedAt else { return false }
        return current.createdAt > lastRotatedAt
    }
}

extension ItemRevision {
    /// - Returns: Nil if the item does not exist.
    static func load(_ item: ItemID, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws
        -> ItemRevision?
    {
        switch item {
        case .secret(let key): try load(key, in: store, txn)
        case .parameter(let id): try load(id, in: store, txn)
        }
    }

    private static func load(_ key: SecretKey, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable)
        throws -> ItemRevision?
    {
        guard let record = try store.secrets.record(key, in: txn) else { return nil }
        let rotation = try store.rotations.rotation(of: record.number, in: txn)
        let replication = try store.replicas.replication(of: record.number, in: txn)
        var token = rotation?.run?.isTest == false ? rotation?.run?.token : nil
        // A replica sees only the pending version of its primary's rotation.
        if replication?.primaryRegion != nil, rotation?.settings != nil {
            token = record.version(labelled: .pending)?.id
        }
        let labels = record.versions.flatMap { version in version.labels.map { ($0.rawValue, version.id.rawValue) } }
        let content = Content(
            current: record.version(labelled: .current).map {
                Version(id: $0.id.rawValue, createdAt: $0.createdAt, author: $0.author)
            },
            labels: Dictionary(labels) { first, _ in first }, tags: record.tags ?? [], description: record.description,
            policy: try store.secrets.accessAttributes(of: record, in: txn).policy,
            isScheduledForDeletion: record.deletion != nil,
            lastRotatedAt: rotation?.lastRotatedAt)
        return ItemRevision(
            content: content, changeIndex: record.changeIndex, changedAt: record.changedAt,
            previousVersion: record.version(labelled: .previous)?.id.rawValue, suffix: record.suffix,
            replication: replication, rotationToken: token?.rawValue)
    }

    private static func load(_ id: ParameterID, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable)
        throws -> ItemRevision?
    {
        guard let summary = try store.parameters.summary(id, in: txn) else { return nil }
        let row = try store.replicas.replicationRow(of: summary.resourceNumber, in: txn)
        let suffix: ARNSuffix? = if case .parameter(_, let suffix)? = row?.resource { suffix } else { nil }
        let content = Content(
            current: Version(id: "\(summary.version)", createdAt: summary.writtenAt, author: summary.author),
            labels: summary.labels.mapValues { "\($0)" }, tags: summary.tags)
        return ItemRevision(
            content: content, changeIndex: summary.changeIndex, previousVersion: "\(summary.version - 1)",
            suffix: suffix, replication: row?.replication)
    }
}
