internal import AuditRecords
internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Keyring
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State
internal import Synchronization

/// Follows a replay of the backup, and saves each item as it was before its first selected change.
///
/// The saved states go into an encrypted, unlinked file, so memory holds only a name and a few flags for each item.
final class BackupHistory: ChangeHistory, ReplayObserver {
    private enum Target {
        /// No selected change has been seen.
        case undetermined
        case absent
        /// The item's position in the file.
        case saved(Range<Int>)
    }

    private struct Entry {
        var target = Target.undetermined
        var beforeDeletion: Range<Int>?
        var summary = ChangeSummary()

        var hasTarget: Bool { if case .undetermined = target { false } else { true } }
    }

    private enum Author {
        /// The ARN is nil if auditing was off, and the command carries no version.
        case caller(String?)
        /// The cluster itself, as when a recovery window ends.
        case system
        case restoration
    }

    /// An item just before the mutation that is being applied.
    private struct Observation {
        let item: ItemID
        let author: Author
        /// Nil if the item does not exist.
        let revision: Revision?
        /// The item's state, if the mutation may be its first selected change or its deletion.
        var encodedState: [UInt8]?
    }

    private struct Revision: Equatable {
        var changeIndex: UInt64
        var changedAt: Timestamp?
        var currentVersion: VersionID?
        /// The version that a running rotation creates.
        var rotationToken: VersionID?
    }

    private struct Progress {
        var entries: [ItemID: Entry] = [:]
        var observations: [Observation] = []
        /// A retried transaction repeats the mutations up to this index.
        var lastIndex: UInt64 = 0
        var fileByteCount = 0
        var authors: Set<String> = []
    }

    /// The free disk space is checked each time the file has grown by this much.
    private static let spaceCheckByteCount = 4 << 20

    let currentState: StateStore
    let selection: UndoSelection
    private let file: UnlinkedFile
    private let reserve: (directory: String, byteCount: Int)
    private let progress = Mutex(Progress())

    private init(_ selection: UndoSelection, in store: StateStore, reserve: (directory: String, byteCount: Int)) throws
    {
        self.reserve = reserve
        self.selection = selection
        currentState = store
        file = try UnlinkedFile(in: reserve.directory)
    }

    /// Replays the backup up to the present. The history's selection may start up to a second later than the given one.
    static func read(_ selection: UndoSelection, from reader: NodeBackupReader, of cluster: RunningCluster) async throws
        -> BackupHistory
    {
        let start = try await reader.findSnapshot(for: .time(selection.since), mustReachPresent: true)
        var selection = selection
        selection.since = start.catalog.roundedUpToRange(selection.since)
        let (replay, store) = try await cluster.replay(start, to: .time(selection.since))
        let history = try BackupHistory(selection, in: store, reserve: cluster.reserve)
        let progress = ProgressLine("Reading the changes")
        defer { progress.end() }
        let end = try await replay.advance(store, to: .latest, observer: history, keepingFree: cluster.reserve) {
            progress.update("Reading the changes", done: $0, of: $1)
        }
        guard try store.committedIndex() >= reader.committedIndex else {
            throw CommandFailure(description: "the backup in '\(reader.address)' has a gap after \(end.rfc3339)")
        }
        return history
    }

    // MARK: ChangeHistory

    var items: [ItemID] { progress.withLock { Array($0.entries.keys) } }

    func authors() -> Set<String> { progress.withLock { $0.authors } }

    func history(of key: SecretKey) throws -> ItemHistory<SavedSecret> {
        try history(of: .secret(key)) { try SavedSecret(from: &$0, keysIn: currentState) }
    }

    func history(of id: ParameterID) throws -> ItemHistory<WholeParameter> {
        try history(of: .parameter(id)) { try WholeParameter(from: &$0) }
    }

    private func history<Saved>(of item: ItemID, decode: (inout ByteReader) throws -> Saved) throws -> ItemHistory<
        Saved
    > {
        func load(_ range: Range<Int>) throws -> Saved {
            let sealed = try file.read(range)
            var bytes: [UInt8] = []
            _ = try currentState.keyring.openLogEntry(sealed.span.bytes, into: &bytes)
            return try ByteReader.decode(bytes.span.bytes) { reader -> Result<Saved, any Error> in
                defer { reader.skipRest() }
                do { return .success(try decode(&reader)) } catch { return .failure(error) }
            }.get()
        }
        let entry = progress.withLock { $0.entries[item] } ?? Entry()
        var history = ItemHistory(beforeDeletion: try entry.beforeDeletion.map(load), summary: entry.summary)
        switch entry.target {
        case .undetermined: break
        case .absent: history.summary.reason = .created
        case .saved(let range): history.target = try load(range)
        }
        return history
    }

    // MARK: ReplayObserver

    func willApply(_ mutation: Mutation, at index: UInt64, in store: StateStore, _ txn: borrowing WriteTransaction)
        throws
    {
        guard progress.withLock({ index > $0.lastIndex }) else { return }
        let (items, author, mayDelete) = affectedItems(of: mutation)
        var observations: [Observation] = []
        for item in items where selection.includes(item) && !observations.contains(where: { $0.item == item }) {
            var observation = Observation(item: item, author: author, revision: try revision(of: item, in: txn))
            let hasTarget = progress.withLock { $0.entries[item]?.hasTarget == true }
            if observation.revision != nil, hasTarget ? mayDelete : isSelected(author) {
                var bytes: [UInt8] = []
                switch item {
                case .secret(let key): try store.savedSecret(key, in: txn)?.encode(to: &bytes)
                case .parameter(let id): try store.wholeParameter(id, in: txn)?.encode(to: &bytes)
                }
                observation.encodedState = bytes
            }
            observations.append(observation)
        }
        progress.withLock { [observations] in $0.observations = observations }
    }

    func didApply(
        _ mutation: Mutation, at index: UInt64, outcome: Outcome, in store: StateStore,
        _ txn: borrowing WriteTransaction
    ) throws {
        guard let observations = progress.withLock({ index > $0.lastIndex ? $0.observations : nil }) else { return }
        for observation in observations {
            let revision = try revision(of: observation.item, in: txn)
            guard revision != observation.revision else { continue }
            let entry = try record(
                observation, leadingTo: revision, in: progress.withLock { $0.entries[observation.item] })
            progress.withLock {
                $0.entries[observation.item] = entry
                if case .caller(let author?) = observation.author { $0.authors.insert(author) }
            }
        }
        progress.withLock { $0.lastIndex = index }
    }

    /// Adds one change to an item's entry.
    ///
    /// - Returns: The updated entry; nil if the item has no selected change and nothing to report.
    private func record(_ change: Observation, leadingTo revision: Revision?, in oldEntry: Entry?) throws -> Entry? {
        var entry = oldEntry ?? Entry()
        if case .absent = entry.target { return entry }
        if let token = change.revision?.rotationToken, revision?.currentVersion == token,
            change.revision?.currentVersion != token
        {
            // Earlier values no longer log in, so later damage is undone only as far as this one.
            guard selection.principal == nil || oldEntry != nil else { return nil }
            return Entry(summary: ChangeSummary(reason: .rotated))
        }
        let savedState = try change.encodedState.map(save)
        if !entry.hasTarget, isSelected(change.author) {
            entry.target = savedState.map(Target.saved) ?? .absent
            if entry.summary.reason == .unknownAuthor { entry.summary.reason = nil }
        } else if case .caller(let author) = change.author, !isSelected(change.author) {
            if entry.hasTarget {
                entry.summary.recordLaterChange(by: author)
            } else if author == nil {
                entry.summary.reason = .unknownAuthor
            }
        }
        guard entry.hasTarget else { return entry.summary.reason == nil ? nil : entry }

        let isRestoration = if case .restoration = change.author { true } else { false }
        // A partly restored secret may lack its policy, so its deletion does not replace the original's.
        let isPartialRestore =
            entry.beforeDeletion != nil && (entry.summary.isUnchangedSinceRecreation || isEmptySecret(change))
        if revision == nil, !entry.summary.isNameReused, !isPartialRestore { entry.beforeDeletion = savedState }
        if change.revision == nil { entry.summary.isNameReused = !isRestoration }
        entry.summary.isUnchangedSinceRecreation =
            isRestoration && (change.revision == nil || entry.summary.isUnchangedSinceRecreation)
        entry.summary.lastChangeWasRestore = isRestoration
        return entry
    }

    private func isEmptySecret(_ observation: Observation) -> Bool {
        if case .secret = observation.item { observation.revision?.currentVersion == nil } else { false }
    }

    private func isSelected(_ author: Author) -> Bool {
        if case .caller(let arn) = author { selection.includes(author: arn) } else { selection.principal == nil }
    }

    private func save(_ state: [UInt8]) throws -> Range<Int> {
        let sealed = currentState.keyring.sealLogEntry(state.span.bytes)
        let step = Self.spaceCheckByteCount
        if progress.withLock({ $0.fileByteCount % step }) + sealed.count >= step {
            try InsufficientScratchSpace.check(
                reserve.directory, for: sealed.count + step, keepingFree: reserve.byteCount)
        }
        try file.append(SecretBytes(copying: sealed.span.bytes))
        return progress.withLock {
            $0.fileByteCount += sealed.count
            return $0.fileByteCount - sealed.count..<$0.fileByteCount
        }
    }

    private func revision(of item: ItemID, in txn: borrowing WriteTransaction) throws -> Revision? {
        switch item {
        case .parameter(let id): return try currentState.changeIndex(of: id, in: txn).map { Revision(changeIndex: $0) }
        case .secret(let key):
            guard let record = try currentState.record(key, in: txn) else { return nil }
            let run = try currentState.rotation(of: record.number, in: txn)?.run
            return Revision(
                changeIndex: record.changeIndex, changedAt: record.changedAt,
                currentVersion: record.version(labelled: .current)?.id,
                rotationToken: run?.isTest == false ? run?.token : nil)
        }
    }

    /// Returns the items that a mutation may change, and its author.
    private func affectedItems(of mutation: Mutation) -> (items: [ItemID], author: Author, mayDelete: Bool) {
        let caller = mutation.origin?.callRecord?.fields[.caller]
        var author = Author.caller(caller)
        var mayDelete = false
        let items: [ItemID]
        if let (ids, kind) = mutation.command.parameterChange {
            items = ids.map(ItemID.parameter)
            switch kind {
            case .put(let arn): author = .caller(arn)
            case .deletion: mayDelete = true
            case .expiration: (author, mayDelete) = (.system, true)
            case .other: break
            }
        } else if let command = mutation.command.value as? SecretCommand, let name = command.secretName {
            items = [.secret(SecretKey(account: mutation.account, name: name))]
            switch command {
            case .deleteSecret: mayDelete = true
            case .purgeDeletedSecret: (author, mayDelete) = (.system, true)
            default: author = .caller(command.newVersion?.author ?? caller)
            }
        } else {
            items = []
        }
        return (items, mutation.isRestoration ? .restoration : author, mayDelete)
    }
}
