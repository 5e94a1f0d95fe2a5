internal import CommandLine
internal import Keyring
internal import Logging
internal import Node
internal import Processes
internal import State
internal import Telemetry

/// Ships the committed log to the store while this node is the leader.
///
/// It reads the node's own log, and holds one segment in memory, so a slow store delays nothing else. If the log has
/// dropped entries meanwhile, it continues after the gap, and ``ShippingStatus`` asks for a snapshot.
struct LogShipper: LeaderTask {
    private static let pollInterval = Duration.milliseconds(250)
    private static let retryDelay = Duration.seconds(3)
    /// The time between two segments, which bounds the number of requests to the store.
    private static let segmentInterval = Duration.seconds(3)
    /// A segment is shipped early once this many entries wait, since the log keeps only so many.
    private static let pendingEntriesMax: UInt64 = 4_000
    /// The log's thread reads this much at a time, between the writes of clients.
    private static let readByteCount = 256 << 10

    /// How far a timeline is stored.
    private struct Cursor {
        let schedule: SnapshotName
        var lastIndex: UInt64
        /// The segments continue every state from this log index on.
        var chainStart: UInt64
        /// The time in the last segment's name.
        var time: Timestamp
        var lastKeyring: KeyringVersion?
        /// The key terms of the stored keyrings.
        var storedTerms: [ClosedRange<UInt32>]
        var nextSegmentAt = ContinuousClock.now
    }

    let snapshots: SharedSnapshots
    let logger: Logger

    private var member: ClusterMember { snapshots.member }
    private var store: StateStore { snapshots.store }
    private var status: ShippingStatus { snapshots.shippingStatus }

    func run(with state: StateHandle) async {
        defer {
            member.node.board.backupProgress = nil
            status.reset()
        }
        var cursor: Cursor?
        var progress = BackupProgress()
        // A new timeline starts from here, which is before its first snapshot.
        var startIndex = member.node.applier.visibleIndex
        while !Task.isCancelled {
            var delay = Self.pollInterval
            do {
                let visibleIndex = member.node.applier.visibleIndex
                let backups = try store.backups()
                if try store.isShipping(backups), let schedule = snapshots.namingScheme(backups) {
                    if cursor?.schedule != schedule {
                        progress.pendingSince = progress.pendingSince ?? WallClock.milliseconds
                        member.node.board.backupProgress = progress
                        cursor = try await openTimeline(schedule, startingAt: startIndex, with: state)
                    }
                    if var current = cursor {
                        try await ship(&current, &progress, with: state)
                        cursor = current
                    }
                } else {
                    (cursor, progress, startIndex) = (nil, BackupProgress(), visibleIndex)
                    member.node.board.backupProgress = nil
                    status.reset()
                }
            } catch {
                guard !Task.isCancelled else { return }
                if progress.failure == nil { logger.error("changes are not shipped", metadata: ["error": "\(error)"]) }
                progress.failure = "\(error)"
                member.node.board.backupProgress = progress
                // The store may return with other content, for example after a mount.
                cursor = nil
                status.reset()
                delay = Self.retryDelay
            }
            await state.sleep(delay)
        }
    }

    /// Finds where the stored timeline ends.
    ///
    /// - Returns: Nil if it has entries that this cluster lacks, after starting a new one.
    private func openTimeline(_ schedule: SnapshotName, startingAt startIndex: UInt64, with state: StateHandle)
        async throws -> Cursor?
    {
        let snapshotStore = try snapshots.requireSnapshotStore()
        let timeline = try await Timeline(schedule, in: snapshotStore) { $0.dropLast().last?.index ?? 0 }
        // After the listing, so that this node has all that an earlier leader has shipped.
        try await state.catchUpUnlessStalled()
        guard try await isContinuedByLog(timeline) else {
            logger.warning("the store has changes that this cluster lacks; they stay, and a new timeline starts")
            _ = try await state.proposeAndWait(.backups(.startTimeline))
            return nil
        }
        if let base = timeline.bases.last, try await snapshotStore.contains(schedule.fileName(at: base.savedAt)) {
            status.recordBase(base, of: schedule)
        }
        let lastIndex = timeline.segments.last?.lastIndex ?? timeline.bases.last?.index ?? startIndex
        return Cursor(
            schedule: schedule, lastIndex: lastIndex, chainStart: timeline.lastChainStart ?? lastIndex,
            time: timeline.segments.last?.time ?? schedule.start, lastKeyring: timeline.keyrings.last?.keys,
            storedTerms: timeline.keyrings.map(\.keys.terms) + timeline.bases.map(\.keys.terms))
    }

    /// False if the nodes were started from older copies of their disks.
    private func isContinuedByLog(_ timeline: Timeline) async throws -> Bool {
        let committedIndex = try store.committedIndex()
        guard timeline.bases.last?.index ?? 0 <= committedIndex else { return false }
        guard let last = timeline.segments.last else { return true }
        guard last.lastIndex <= committedIndex else { return false }
        let entry = await member.node.committedEntries(last.lastIndex...last.lastIndex, byteCountMax: 1).first
        return entry.map { $0.term == last.lastTerm } ?? true
    }

    /// Ships all that is committed, if a segment is due.
    private func ship(_ cursor: inout Cursor, _ progress: inout BackupProgress, with state: StateHandle) async throws {
        await publish(cursor, &progress)
        let appliedIndex = member.node.applier.appliedIndex
        guard appliedIndex > cursor.lastIndex else {
            progress.failure = nil
            member.node.board.backupProgress = progress
            return status.recordChainStart(cursor.chainStart, of: cursor.schedule)
        }
        guard .now >= cursor.nextSegmentAt || appliedIndex - cursor.lastIndex >= Self.pendingEntriesMax else { return }
        cursor.nextSegmentAt = .now + Self.segmentInterval
        let time = member.node.clock.trustedNow
        try await state.catchUpUnlessStalled()
        let position = try store.committedPosition()
        try await shipKeyringIfChanged(&cursor, at: position.index)
        while cursor.lastIndex < position.index {
            let entries = await readSegment(after: cursor, through: position.index)
            if let last = entries.last {
                let isComplete = last.index == position.index
                let segment = LogSegment(
                    lastIndex: last.index, entries: entries, stateHash: isComplete ? position.stateHash : nil)
                try await put(segment, at: (isComplete ? time : nil) ?? lastTime(in: entries), &cursor)
                progress.failure = nil
            } else {
                skipGap(&cursor, upTo: position.index)
            }
            status.recordChainStart(cursor.chainStart, of: cursor.schedule)
            await publish(cursor, &progress)
        }
    }

    private func shipKeyringIfChanged(_ cursor: inout Cursor, at index: UInt64) async throws {
        // The keys are read first, so that the seals are at least as new: a removed seal never gets later keys.
        let keyring = store.keyring.copy()
        await member.stateHandle.waitUntilVisibleOrStalled()
        let seals = try store.backupSeals(on: member)
        let version = KeyringVersion(keyring, seals: seals)
        guard version != cursor.lastKeyring else { return }
        try await snapshots.requireSnapshotStore().putChangeFile(
            KeyringName(index: index, keys: version).text(in: cursor.schedule), keyring.encoded(sealedBy: seals))
        cursor.lastKeyring = version
        cursor.storedTerms.append(version.terms)
    }

    /// Returns the entries of the next segment; none if the next entry is lost, or no stored keyring opens it.
    private func readSegment(after cursor: Cursor, through lastIndex: UInt64) async -> [Applier.Entry] {
        var entries: [Applier.Entry] = []
        var byteCount = 0
        while byteCount < LogSegment.byteCountTarget, case let first = (entries.last?.index ?? cursor.lastIndex) + 1,
            first <= lastIndex
        {
            let batch = await member.node.committedEntries(first...lastIndex, byteCountMax: Self.readByteCount)
            let readableCount = Applier.Entry.leadingCount(in: batch, underKeyTerms: cursor.storedTerms, &byteCount)
            entries += batch.prefix(readableCount)
            if readableCount == 0 { break }
        }
        return entries
    }

    private func put(_ segment: LogSegment, at time: Timestamp?, _ cursor: inout Cursor) async throws {
        let name = SegmentName(
            firstIndex: cursor.lastIndex + 1, lastIndex: segment.lastIndex, lastTerm: segment.entries.last?.term ?? 0,
            time: max(time ?? cursor.time, cursor.time))
        let fileName = name.text(in: cursor.schedule)
        let content = try await runBlocking { [store] in segment.sealed(as: fileName, with: store.keyring) }
        try await snapshots.requireSnapshotStore().putChangeFile(fileName, content)
        cursor.lastIndex = name.lastIndex
        cursor.time = name.time
    }

    /// Continues at the newest snapshot if that is past the gap, and otherwise at the present.
    private func skipGap(_ cursor: inout Cursor, upTo committedIndex: UInt64) {
        let baseIndex = status.newestBase(of: cursor.schedule)?.index ?? 0
        let nextStart = baseIndex > cursor.lastIndex ? baseIndex : committedIndex
        logger.warning(
            "the backup has a gap, because changes were not shipped in time; it continues from a new snapshot",
            metadata: ["first_entry": "\(cursor.lastIndex + 1)", "last_entry": "\(nextStart)"])
        cursor.lastIndex = nextStart
        cursor.chainStart = nextStart
    }

    /// Tells the other nodes how far a restore would reach.
    private func publish(_ cursor: Cursor, _ progress: inout BackupProgress) async {
        let base = status.newestBase(of: cursor.schedule)
        let restorableIndex = base.map { $0.index >= cursor.chainStart ? max($0.index, cursor.lastIndex) : $0.index }
        // A gap leaves the index where it was, though the newest snapshot is older.
        if let restorableIndex, restorableIndex > progress.restorableIndex ?? 0 {
            progress.restorableIndex = restorableIndex
            if restorableIndex > progress.coveredIndex ?? 0 {
                progress.coveredIndex = restorableIndex
                progress.pendingSince = nil
            }
        }
        let appliedIndex = member.node.applier.appliedIndex
        if progress.pendingSince == nil, let covered = progress.coveredIndex, covered < appliedIndex {
            let entries = await member.node.committedEntries(covered + 1...appliedIndex, byteCountMax: 16 << 10)
            let bookkeeping = entries.prefix { $0.isBookkeeping(with: store.keyring, schema: store.schema) }
            progress.coveredIndex = bookkeeping.last?.index ?? covered
            if entries.isEmpty || bookkeeping.count < entries.count {
                let firstChange = Array(entries.dropFirst(bookkeeping.count).prefix(1))
                progress.pendingSince = (lastTime(in: firstChange) ?? WallClock.now).millisecondsSince1970
            }
        }
        member.node.board.backupProgress = progress
    }

    /// Returns the time of the last mutation that has a confirmed one, and whose keys this node still has.
    private func lastTime(in entries: [Applier.Entry]) -> Timestamp? {
        entries.reversed().lazy.compactMap { $0.mutation(with: store.keyring, schema: store.schema)?.timeToConfirm }
            .first
    }
}

extension Applier.Entry {
    /// Whether the entry changes nothing that an operator would miss. Reads alone cause such entries, so the lag would
    /// never be zero if they counted.
    func isBookkeeping(with keyring: Keyring, schema: Schema) -> Bool {
        guard case .sealed = content else { return true }
        guard let command = mutation(with: keyring, schema: schema)?.command.value else { return false }
        return command is BackupCommand || command is AnchorTrailCommand
            || command.effects(in: schema).commit == .accessDates
    }
}
