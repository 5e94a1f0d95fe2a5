internal import CommandLine
internal import Keyring
internal import Logging
internal import Node
internal import Processes
internal import State

/// Ships the committed log to the store while this node is the leader.
///
/// It reads the node's own log, and holds one segment in memory, so a slow store delays nothing else. If the log has
/// dropped entries meanwhile, it continues after the gap, and ``ShippingStatus`` asks for a snapshot.
struct LogShipper: LeaderTask {
    private static let pollInterval = Duration.milliseconds(250)
    /// The delay doubles with each failure in a row.
    private static let retryDelays = Duration.seconds(3)...Duration.seconds(12)
    /// The time between two segments, which bounds the number of requests to the store.
    private static let segmentInterval = Duration.seconds(3)
    /// The time between two segments if only reads have caused the entries.
    private static let readOnlyInterval = Duration.seconds(60)
    /// A segment is shipped early once this many entries wait, since the log keeps only so many.
    private static let pendingEntriesMax: UInt64 = 4_000
    /// The log's thread reads this much at a time, between the writes of clients.
    private static let readByteCount = 256 << 10

    /// How far a series is stored.
    private struct Cursor {
        let schedule: SnapshotName
        /// The last entry that the store had when it was listed.
        let openedAtIndex: UInt64
        var lastIndex: UInt64
        /// The segments continue every state from this log index on.
        var chainStart: UInt64
        /// The time in the last segment's name.
        var time: Timestamp
        var lastKeyring: KeyringVersion?
        /// The key terms of the stored keyrings.
        var storedTerms: [ClosedRange<UInt32>]
        /// When this leader last began to ship; nil if the next segment is due at once.
        var shippedAt: ContinuousClock.Instant?
        /// Reads have caused all entries after ``lastIndex`` up to this one.
        var readOnlyIndex: UInt64 = 0
    }

    let snapshots: SharedSnapshots
    let seriesGuard: SeriesGuard
    let logger: Logger

    private var member: ClusterMember { snapshots.member }
    private var store: StateStore { snapshots.store }
    private var status: ShippingStatus { snapshots.shippingStatus }
    private var commitTimes: CommitTimeRecorder { member.node.board.commitTimes }

    func run(with state: StateHandle) async {
        defer { status.reset() }
        var cursor: Cursor?
        var retryDelay = Self.retryDelays.lowerBound
        // A new series starts from here, which is before its first snapshot.
        var startIndex = member.node.applier.visibleIndex
        while !Task.isCancelled {
            let visibleIndex = member.node.applier.visibleIndex
            guard let backups = try? store.backups.record(), backups.isShipping,
                let schedule = snapshots.namingScheme(backups)
            else {
                (cursor, startIndex) = (nil, visibleIndex)
                status.reset()
                await member.node.applier.waitForCommit(beyond: visibleIndex)
                await state.sleep(Self.pollInterval)
                continue
            }
            do {
                if let left = cursor, try left.schedule != schedule || !snapshots.mayWrite(to: schedule) {
                    (cursor, startIndex) = (nil, left.lastIndex)
                }
                let needsListing = cursor == nil || status.current.isStoreChanged
                if needsListing {
                    status.update(schedule) { ($0.chain, $0.newestBase, $0.isStoreChanged) = (nil, nil, false) }
                    cursor = nil
                    cursor = try await openSeries(schedule, startingAt: startIndex, with: state)
                }
                if var current = cursor {
                    defer { cursor = current }
                    try await ship(&current, with: state)
                }
                // After a failure the store may return with other content, for example after a mount.
                if !needsListing, retryDelay > Self.retryDelays.lowerBound { status.storeDidChange() }
                retryDelay = Self.retryDelays.lowerBound
                await state.sleep(Self.pollInterval)
            } catch {
                guard !Task.isCancelled else { return }
                if status.current.failure == nil {
                    logger.error("changes are not shipped", metadata: ["error": "\(error)"])
                }
                status.update(schedule) { ($0.chain, $0.failure) = (nil, "\(error)") }
                cursor?.shippedAt = nil
                await state.sleep(retryDelay)
                retryDelay = min(retryDelay * 2, Self.retryDelays.upperBound)
            }
        }
    }

    /// Finds where the stored series ends.
    ///
    /// - Returns: Nil if it has entries that this cluster lacks, after starting a new one.
    private func openSeries(_ schedule: SnapshotName, startingAt startIndex: UInt64, with state: StateHandle)
        async throws -> Cursor?
    {
        let snapshotStore = try snapshots.requireSnapshotStore()
        try await snapshotStore.checkReachable()
        snapshots.forgetStoredLabel()
        let series = try await BackupSeries(schedule, in: snapshotStore) { $0.dropLast().last?.index ?? 0 }
        guard try await seriesGuard.admitWrites(to: schedule, listed: series, with: state) else { return nil }
        // Segments that cannot be compared with the log count only up to a new snapshot.
        let isOwn = series.segments.last.map { seriesGuard.isOwn(segment: $0.text(in: schedule)) } ?? true
        let lastIndex = series.segments.last?.lastIndex ?? series.bases.last?.index ?? startIndex
        let chainStart = isOwn ? series.lastChainStart ?? lastIndex : lastIndex
        if let base = series.bases.last, base.index >= chainStart,
            try await isUsable(base, of: series, in: snapshotStore)
        {
            status.update(schedule) { $0.recordBase(base) }
        }
        return Cursor(
            schedule: schedule, openedAtIndex: lastIndex, lastIndex: lastIndex,
            chainStart: chainStart,
            time: series.segments.last?.time ?? schedule.start, lastKeyring: series.keyrings.last?.keys,
            storedTerms: series.keyrings.map(\.keys.terms) + series.bases.map(\.keys.terms))
    }

    /// Whether the base's snapshot is in the store, whole and readable.
    private func isUsable(_ base: BaseName, of series: BackupSeries, in snapshotStore: any SnapshotStore) async throws
        -> Bool
    {
        let name = series.schedule.fileName(at: base.savedAt)
        guard series.damagedSnapshots(in: try await snapshotStore.list(name)).isEmpty else { return false }
        return (try? await snapshotStore.retryingAfterThrottling { try await snapshotStore.contains(name) }) == true
    }

    /// Ships all that is committed, if a segment is due.
    private func ship(_ cursor: inout Cursor, with state: StateHandle) async throws {
        try await shipClockJumps(&cursor)
        if let (base, content) = status.current.pendingBase {
            try await snapshots.requireSnapshotStore().putChangeFile(base.text(in: cursor.schedule), content)
            status.update(cursor.schedule) { $0.recordBase(base) }
        }
        let appliedIndex = member.node.applier.appliedIndex
        status.update(cursor.schedule) {
            $0.chain = cursor.chainStart...cursor.lastIndex
            $0.lastKeyring = cursor.lastKeyring
            if appliedIndex <= cursor.lastIndex { $0.failure = nil }
        }
        guard appliedIndex > cursor.lastIndex, try await isSegmentDue(&cursor, appliedIndex: appliedIndex) else {
            return
        }
        cursor.shippedAt = .now
        let time = member.node.clock.trustedNow
        try await state.catchUpUnlessStalled()
        let position = try store.committedPosition()
        guard try await seriesGuard.mayShip(to: cursor.schedule, with: state) else { return }
        try await snapshots.storeLabels(in: cursor.schedule)
        try await shipKeyringIfChanged(&cursor, at: position.index)
        while cursor.lastIndex < position.index {
            let entries = await readSegment(after: cursor, through: position.index)
            if let last = entries.last {
                let isComplete = last.index == position.index
                let segment = LogSegment(
                    lastIndex: last.index, entries: entries, stateHash: isComplete ? position.stateHash : nil)
                try await put(segment, at: isComplete ? time : nil, &cursor)
            } else {
                skipGap(&cursor, upTo: position.index)
            }
            status.update(cursor.schedule) { ($0.chain, $0.failure) = (cursor.chainStart...cursor.lastIndex, nil) }
        }
    }

    private func isSegmentDue(_ cursor: inout Cursor, appliedIndex: UInt64) async throws -> Bool {
        // A key rotation may take less than the interval, and would then destroy keys that a new seal never got.
        guard let shippedAt = cursor.shippedAt, appliedIndex - cursor.lastIndex < Self.pendingEntriesMax,
            status.current.newestBase?.index ?? 0 <= cursor.lastIndex,
            try snapshots.keyringVersion() == cursor.lastKeyring
        else { return true }
        guard .now >= shippedAt + Self.segmentInterval else { return false }
        // Entries may wait only while a drill or an undo can ask for them with `BackupCommand.flush`.
        guard .now < shippedAt + Self.readOnlyInterval, !member.node.isAnyDiskLow else { return true }
        while case let first = max(cursor.readOnlyIndex, cursor.lastIndex) + 1, first <= appliedIndex {
            let entries = await member.node.committedEntries(first...appliedIndex, byteCountMax: 16 << 10)
            guard let last = entries.last,
                entries.allSatisfy({ $0.isCausedByReads(with: store.keyring, schema: store.schema) })
            else { return true }
            cursor.readOnlyIndex = last.index
        }
        return false
    }

    private func shipClockJumps(_ cursor: inout Cursor) async throws {
        while let jump = commitTimes.firstJump {
            // This node's clock has not dated what was stored before it took over.
            if jump.index >= cursor.openedAtIndex {
                try await snapshots.requireSnapshotStore().putChangeFile(jump.text(in: cursor.schedule), [])
                cursor.shippedAt = nil
            }
            commitTimes.remove(jump)
        }
    }

    private func shipKeyringIfChanged(_ cursor: inout Cursor, at index: UInt64) async throws {
        // The keys are read first, so that the seals are at least as new: a removed seal never gets later keys.
        let keyring = store.keyring.copy()
        await member.stateHandle.waitUntilVisibleOrStalled()
        let seals = try store.backups.seals(on: member)
        let version = KeyringVersion(keyring, seals: seals)
        guard version != cursor.lastKeyring else { return }
        let content = keyring.encoded(sealedBy: seals)
        let name = KeyringName(index: index, keys: version, byteCount: content.count)
        try await snapshots.requireSnapshotStore().putChangeFile(name.text(in: cursor.schedule), content)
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

    /// - Parameter cutAt: The leader's time at which the segment had every committed entry, if there was one.
    private func put(_ untimedSegment: LogSegment, at cutAt: Timestamp?, _ cursor: inout Cursor) async throws {
        var segment = untimedSegment
        let indexes = cursor.lastIndex + 1...segment.lastIndex
        segment.commitTimes = CommitTimes(
            marks: commitTimes.marks(of: indexes), skewMilliseconds: member.node.clock.skewMilliseconds)
        var name = SegmentName(
            firstIndex: indexes.lowerBound, lastIndex: indexes.upperBound,
            time: nameTime(of: segment, cutAt: cutAt, after: cursor.time))
        let stem = name.text(in: cursor.schedule)
        let content = try await runBlocking { [store, segment] in segment.sealed(as: stem, with: store.keyring) }
        name.byteCount = content.count
        snapshots.willStore(name.text(in: cursor.schedule))
        try await snapshots.requireSnapshotStore().putChangeFile(name.text(in: cursor.schedule), content)
        cursor.lastIndex = name.lastIndex
        cursor.time = name.time
    }

    /// Returns the time for a segment's name. It precedes the previous one only if the leader's time has jumped back.
    private func nameTime(of segment: LogSegment, cutAt: Timestamp?, after previous: Timestamp) -> Timestamp {
        let mark = segment.commitTimes?.marks.last
        guard let leaderTime = cutAt ?? (mark?.isExact == true ? mark?.time : nil) else {
            let proposedAt = lastTime(in: segment.entries) ?? previous
            return max(min(proposedAt, mark?.time ?? proposedAt), previous)
        }
        let hasJumped = mark != nil && leaderTime.adding(milliseconds: ClockJump.tolerance) < previous
        return hasJumped ? leaderTime : max(leaderTime, previous)
    }

    /// Continues at the newest snapshot if that is past the gap, and otherwise at the present.
    private func skipGap(_ cursor: inout Cursor, upTo committedIndex: UInt64) {
        let baseIndex = status.current.newestBase?.index ?? 0
        let nextStart = baseIndex > cursor.lastIndex ? baseIndex : committedIndex
        logger.warning(
            "the backup has a gap, because changes were not shipped in time; it continues from a new snapshot",
            metadata: ["first_entry": "\(cursor.lastIndex + 1)", "last_entry": "\(nextStart)"])
        cursor.lastIndex = nextStart
        cursor.chainStart = nextStart
    }

    /// Returns the time of the last mutation that has a confirmed one, and whose keys this node still has.
    private func lastTime(in entries: [Applier.Entry]) -> Timestamp? {
        entries.reversed().lazy.compactMap { $0.mutation(with: store.keyring, schema: store.schema)?.timeToConfirm }
            .first
    }
}
