internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Keyring
internal import LMDB
internal import ParameterStore
internal import Replicas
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
        var beforeRotation: Range<Int>?
        /// What a delivery that creates the item again is compared with.
        var deleted: (suffix: ARNSuffix?, lastRotatedAt: Timestamp?)?
        var summary = ChangeSummary(isOnlyReplicated: true)

        var hasTarget: Bool { if case .undetermined = target { false } else { true } }
    }

    private struct Progress {
        var entries: [ItemID: Entry] = [:]
        var rolesAtDeletion: [ItemID: RoleAtDeletion] = [:]
        /// The changes of the mutation that is being applied.
        var changes: [ItemChange] = []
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
            throw CommandFailure("the backup in '\(reader.address)' has a gap after \(end.rfc3339)")
        }
        return history
    }

    // MARK: ChangeHistory

    var items: [ItemID] { progress.withLock { Array($0.entries.keys) } }

    func authors() -> Set<String> { progress.withLock { $0.authors } }

    func roleAtDeletion(of item: ItemID) -> RoleAtDeletion? { progress.withLock { $0.rolesAtDeletion[item] } }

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
        history.beforeRotation = try entry.beforeRotation.map(load)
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
        var changes: [ItemChange] = []
        for var change in mutation.itemChanges(in: store.schema) where selection.includes(change.item) {
            change.before = try ItemRevision.load(change.item, in: store, txn)
            if change.before != nil, mayNeedState(before: change) {
                var bytes: [UInt8] = []
                switch change.item {
                case .secret(let key): try SavedSecret.load(key, in: store, txn)?.encode(to: &bytes)
                case .parameter(let id): try store.parameters.wholeParameter(id, in: txn)?.encode(to: &bytes)
                }
                change.encodedState = bytes
            }
            changes.append(change)
        }
        progress.withLock { [changes] in $0.changes = changes }
    }

    /// Whether this may be the item's first selected change, or its deletion.
    private func mayNeedState(before change: ItemChange) -> Bool {
        guard case .local(let author, let mayDelete) = change.source else { return true }
        return progress.withLock { $0.entries[change.item]?.hasTarget == true } ? mayDelete : isSelected(author)
    }

    func didApply(
        _ mutation: Mutation, at index: UInt64, outcome: Outcome, in store: StateStore,
        _ txn: borrowing WriteTransaction
    ) throws {
        guard let changes = progress.withLock({ index > $0.lastIndex ? $0.changes : nil }) else { return }
        for var change in changes {
            let item = change.item
            change.after = try ItemRevision.load(item, in: store, txn)
            guard change.hasEffect else { continue }
            var entry = try record(change, in: progress.withLock { $0.entries[item] })
            if change.isLocal { entry?.summary.isOnlyReplicated = false }
            progress.withLock { [change, entry] in
                $0.entries[item] = entry
                if change.isDeletion { $0.rolesAtDeletion[item] = change.before?.replication.map(RoleAtDeletion.init) }
                if case .caller(let author?) = change.author { $0.authors.insert(author) }
            }
        }
        progress.withLock { $0.lastIndex = index }
    }

    /// Adds one change to an item's entry.
    ///
    /// - Returns: The updated entry; nil if the item has no selected change and nothing to report.
    private func record(_ change: ItemChange, in oldEntry: Entry?) throws -> Entry? {
        var entry = oldEntry ?? Entry()
        if case .absent = entry.target { return entry }
        if isRotation(change, of: entry) {
            // Earlier values no longer log in, so later damage is undone only as far as this one.
            let isOverwritten =
                !change.isLocal && change.after?.isOverwrittenSinceRotation == true
                && change.after?.content.current?.id != change.before?.rotationToken
            guard selection.principals.isEmpty || oldEntry != nil || isOverwritten else { return nil }
            var earliest = entry.beforeRotation
            if case .saved(let range) = entry.target, earliest == nil { earliest = range }
            entry = Entry(beforeRotation: selection.principals.isEmpty ? earliest : nil)
            entry.summary.reason = isOverwritten ? .rotatedAndOverwritten : .rotated
            return entry
        }
        if !entry.hasTarget {
            try selectTarget(before: change, in: &entry)
        } else if !isSelected(change.author) {
            switch change.author {
            case .caller(let author): entry.summary.recordLaterChange(by: author)
            case .several: entry.summary.recordLaterChange(by: "several authors")
            case .system, .restoration: break
            }
        }
        guard entry.hasTarget else { return entry.summary.reason == nil ? nil : entry }

        // A partly restored secret may lack its policy, so its deletion does not replace the original's.
        let isPartialRestore =
            entry.beforeDeletion != nil
            && (entry.summary.isUnchangedSinceRecreation || change.before?.content.current == nil)
        if change.isDeletion, !entry.summary.isNameReused, !isPartialRestore {
            entry.beforeDeletion = try change.encodedState.map(save)
            entry.deleted = (change.before?.suffix, change.before?.content.lastRotatedAt)
            entry.summary.mayLackLastChanges = !change.isLocal && change.remoteTimes.map { $0.first != $0.last } ?? true
        }
        let isRestoration = change.author == .restoration
        if change.isCreation {
            let isSameItem = change.after?.suffix != nil && change.after?.suffix == entry.deleted?.suffix
            entry.summary.isNameReused = !isRestoration && change.author != .system && !isSameItem
        }
        entry.summary.isUnchangedSinceRecreation =
            isRestoration && (change.isCreation || entry.summary.isUnchangedSinceRecreation)
        entry.summary.lastChangeWasRestore = isRestoration
        return entry
    }

    private func isRotation(_ change: ItemChange, of entry: Entry) -> Bool {
        guard let after = change.after else { return false }
        if let before = change.before { return before.suffix == after.suffix && after.isRotated(since: before) }
        guard let deleted = entry.deleted, deleted.suffix == after.suffix else { return false }
        return after.isRotated(after: deleted.lastRotatedAt)
    }

    /// Makes the state before the change the one to return to, or records why the change is kept.
    private func selectTarget(before change: ItemChange, in entry: inout Entry) throws {
        let isRotated = [.rotated, .rotatedAndOverwritten].contains(entry.summary.reason)
        if let times = change.remoteTimes, times.last <= selection.since {
            guard isSelected(change.author) else { return }
            if !isRotated { entry.summary.reason = .arrivedLate }
            // A slow clock in the other region looks like a late delivery, so the operator must see the date.
            entry.summary.valueNote =
                "it keeps a change that arrived after that time, which another region's clock dated \(times.last.rfc3339)"
        } else if isSelected(change.author) {
            entry.target = try change.encodedState.map { .saved(try save($0)) } ?? .absent
            if !isRotated { entry.summary.reason = nil }
            if let times = change.remoteTimes, times.first <= selection.since {
                entry.summary.valueNote =
                    "its replica lagged then, so it may return to a state as old as \(times.first.rfc3339)"
            }
        } else if change.author == .several {
            entry.summary.reason = .severalAuthors
        } else if change.author == .caller(nil) {
            entry.summary.reason = .unknownAuthor
        }
    }

    private func isSelected(_ author: ChangeAttribution.Author) -> Bool {
        if case .caller(let arn) = author { selection.includes(author: arn) } else { selection.principals.isEmpty }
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
}
