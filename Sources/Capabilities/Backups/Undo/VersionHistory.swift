internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// Infers earlier states from the versions that the cluster still has, for an undo without a backup.
struct VersionHistory: ChangeHistory {
    static let limits =
        "only the version history is used, so deleted items, moved labels and secrets' descriptions cannot be restored, "
        + "and deletions are listed only for two days. A secret returns to the newest version that it had then"
    private static let deletedReason = "it was deleted, and only a backup has what it held"
    private static let evictedReason = "its version of that time is evicted, and only a backup has it"
    private static let createdReason = "it was created since"

    let present: StateStore
    let items: [ItemID]
    private let selection: UndoSelection
    private let deletedItems: Set<ItemID>

    init(_ selection: UndoSelection, in store: StateStore) throws {
        self.selection = selection
        present = store
        var changedItems = try store.parameterIDs(changedAfter: selection.since).map(ItemID.parameter)
        try store.forEachSecret { if $0.changedAt > selection.since { changedItems.append(.secret($0.key)) } }
        var deletedItems: Set<ItemID> = []
        for account in try store.accounts() {
            try store.environment.read { txn in
                try store.forEachRemoved(ChangedSecret.self, of: account, in: txn) { _, secret in
                    let key = SecretKey(account: account, name: secret.arn.name)
                    if secret.changedAt > selection.since { deletedItems.insert(.secret(key)) }
                    return .continue
                }
                try store.forEachRemoved(ChangedParameter.self, of: account, in: txn) { _, parameter in
                    if parameter.changedAt > selection.since { deletedItems.insert(.parameter(parameter.id)) }
                    return .continue
                }
            }
        }
        self.deletedItems = deletedItems
        items = deletedItems.union(changedItems).filter(selection.includes)
    }

    func history(of key: SecretKey) throws -> ItemHistory<SavedSecret> {
        guard !deletedItems.contains(.secret(key)), var saved = try present.savedSecret(key) else {
            return ItemHistory(facts: ChangeFacts(reason: Self.deletedReason))
        }
        var record = saved.secret.record
        let laterVersions = record.versions.drop { $0.createdAt <= selection.since }
        var (undoneCount, facts) = select(authors: laterVersions.map(\.author))
        let isNewlyScheduled = record.deletion.map { $0.requestedAt > selection.since } ?? false
        if isNewlyScheduled, selection.principal != nil { facts.recordLaterChange(by: nil) }
        if selection.principal != nil, undoneCount == 0 {
            return ItemHistory(facts: isNewlyScheduled ? ChangeFacts(reason: ChangeFacts.unknownAuthorReason) : facts)
        }
        let cutoff = selection.principal == nil ? selection.since : laterVersions.suffix(undoneCount).first?.createdAt
        let rotation = try present.environment.read { [number = record.number] in
            try present.rotation(of: number, in: $0)
        }
        if let cutoff, let lastRotatedAt = rotation?.lastRotatedAt, lastRotatedAt > cutoff {
            return ItemHistory(facts: ChangeFacts(reason: ChangeFacts.rotationReason))
        }
        let earlierVersions = record.versions.dropLast(undoneCount)
        if earlierVersions.isEmpty, record.createdAt > selection.since {
            return ItemHistory(facts: ChangeFacts(reason: Self.createdReason))
        }
        if isNewlyScheduled { record.deletion = nil }
        if let current = record.version(labelled: .current), !earlierVersions.contains(current),
            !selection.hasWritten(current.id)
        {
            guard
                let earlier = earlierVersions.first(where: { $0.labels.contains(.previous) })
                    ?? earlierVersions.last(where: { !$0.labels.contains(.pending) }),
                let index = record.index(of: earlier.id)
            else {
                let isFull = record.versions.count >= StateLimits.versionsPerSecretMax
                return ItemHistory(facts: ChangeFacts(reason: isFull ? Self.evictedReason : "it had no value then"))
            }
            record.detach(.current)
            record.versions[index].labels.append(.current)
        } else if laterVersions.isEmpty {
            facts.reason = "it has no new version, and only a backup tells what has changed"
        }
        saved.secret.record = record
        return ItemHistory(target: saved, facts: facts)
    }

    func history(of id: ParameterID) throws -> ItemHistory<WholeParameter> {
        guard !deletedItems.contains(.parameter(id)), let parameter = try present.wholeParameter(id) else {
            return ItemHistory(facts: ChangeFacts(reason: Self.deletedReason))
        }
        let authors = parameter.authors(after: selection.since)
        var (undoneCount, facts) = select(authors: authors)
        let target = parameter.droppingNewestVersions(undoneCount)
        if target == nil {
            facts.reason = parameter.wasCreated(after: selection.since) ? Self.createdReason : Self.evictedReason
        } else if authors.isEmpty, selection.principal == nil {
            facts.reason = "it has no new version, and only a backup tells what has changed"
        }
        return ItemHistory(target: target, facts: facts)
    }

    /// Returns how many of the newest versions are undone.
    ///
    /// - Parameter authors: Those of the versions that were written since the time, oldest first.
    private func select(authors: [String?]) -> (count: Int, facts: ChangeFacts) {
        let undoneAuthors = authors.drop { !selection.includes(author: $0) }
        var facts = ChangeFacts(endsWithRestore: authors.last == UndoSelection.author)
        if undoneAuthors.isEmpty, authors.contains(nil) { facts.reason = ChangeFacts.unknownAuthorReason }
        for author in undoneAuthors where author != UndoSelection.author && !selection.includes(author: author) {
            facts.recordLaterChange(by: author)
        }
        return (undoneAuthors.count, facts)
    }
}

/// The IDs of an undo's versions begin with a hash of its selection. Without a backup, that is how a second run
/// recognizes a secret that the first has finished.
extension UndoSelection {
    func newVersionID() -> VersionID { VersionID(high: versionIDPrefix, low: .random(in: 0...UInt64.max)) }

    fileprivate func hasWritten(_ id: VersionID) -> Bool {
        id.rawValue.prefix(18) == VersionID(high: versionIDPrefix, low: 0).rawValue.prefix(18)
    }

    private var versionIDPrefix: UInt64 {
        let text = Array("\(since.millisecondsSince1970) \(principal ?? "")".utf8)
        return SHA256.hash(text.span.bytes).withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) }
    }
}
