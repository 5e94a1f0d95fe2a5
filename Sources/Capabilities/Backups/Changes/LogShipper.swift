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
    private static let retryDelay = Duration.seconds(3)
    /// The time between two segments, which bounds the number of requests to the store.
    private static let segmentInterval = Duration.seconds(3)
    /// A segment is shipped early once this many entries wait, since the log keeps only so many.
    private static let pendingEntriesMax: UInt64 = 4_000
    /// The log's thread reads this much at a time, between the writes of clients.
    private static let readByteCount = 256 << 10

    private enum Comparison {
        case equal, different
        /// The segments may not be this cluster's, so they count only up to a new snapshot.
        case unknown
    }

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
        defer { status.reset() }
        var cursor: Cursor?
        // A new timeline starts from here, which is before its first snapshot.
        var startIndex = member.node.applier.visibleIndex
        while !Task.isCancelled {
            let visibleIndex = member.node.applier.visibleIndex
            guard let backups = try? store.backups(), (try? store.isShipping(backups)) == true,
                let schedule = snapshots.namingScheme(backups)
            else {
                (cursor, startIndex) = (nil, visibleIndex)
                status.reset()
                await state.sleep(Self.pollInterval)
                continue
            }
            do {
                if cursor?.schedule != schedule || status.current.isStoreChanged {
                    status.update(schedule) { ($0.chain, $0.newestBase, $0.isStoreChanged) = (nil, nil, false) }
                    cursor = try await openTimeline(schedule, startingAt: startIndex, with: state)
                }
                if let current = cursor { cursor = try await ship(from: current, with: state) }
                await state.sleep(Self.pollInterval)
            } catch {
                guard !Task.isCancelled else { return }
                if status.current.failure == nil {
                    logger.error("changes are not shipped", metadata: ["error": "\(error)"])
                }
                status.update(schedule) { ($0.chain, $0.newestBase, $0.failure) = (nil, nil, "\(error)") }
                // The store may return with other content, for example after a mount.
                cursor = nil
                await state.sleep(Self.retryDelay)
            }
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
        let comparison = try await compareWithLog(timeline, in: snapshotStore)
        guard comparison != .different else {
            logger.warning("the store has changes that this cluster lacks; they stay, and a new timeline starts")
            _ = try await state.proposeAndWait(.backups(.startTimeline))
            return nil
        }
        if let base = timeline.bases.last, try await snapshotStore.contains(schedule.fileName(at: base.savedAt)) {
            status.update(schedule) { $0.recordBase(base) }
        }
        let lastIndex = timeline.segments.last?.lastIndex ?? timeline.bases.last?.index ?? startIndex
        return Cursor(
            schedule: schedule, lastIndex: lastIndex,
            chainStart: comparison == .equal ? timeline.lastChainStart ?? lastIndex : lastIndex,
            time: timeline.segments.last?.time ?? schedule.start, lastKeyring: timeline.keyrings.last?.keys,
            storedTerms: timeline.keyrings.map(\.keys.terms) + timeline.bases.map(\.keys.terms))
    }

    /// Compares the timeline's last segment with the log. They differ if the nodes were started from older copies of
    /// their disks.
    private func compareWithLog(_ timeline: Timeline, in reader: any BackupReader) async throws -> Comparison {
        let storedIndex = max(timeline.bases.last?.index ?? 0, timeline.segments.last?.lastIndex ?? 0)
        guard storedIndex <= (try store.committedIndex()) else { return .different }
        guard let name = timeline.segments.last?.text(in: timeline.schedule) else { return .equal }
        let file = try await reader.readChangeFile(name)
        guard let stored = (try? LogSegment(opening: file, named: name, with: store.keyring))?.entries.last,
            let own = await member.node.committedEntries(stored.index...stored.index, byteCountMax: 1).first
        else { return .unknown }
        func mutationBytes(_ entry: Applier.Entry) -> [UInt8] {
            if case .sealed(let bytes) = entry.content { bytes } else { [] }
        }
        return stored.term == own.term && mutationBytes(stored) == mutationBytes(own) ? .equal : .different
    }

    /// Ships all that is committed, if a segment is due.
    private func ship(from start: Cursor, with state: StateHandle) async throws -> Cursor {
        var cursor = start
        if let (base, content) = status.current.pendingBase {
            try await snapshots.requireSnapshotStore().putChangeFile(base.text(in: cursor.schedule), content)
            status.update(cursor.schedule) { $0.recordBase(base) }
        }
        let appliedIndex = member.node.applier.appliedIndex
        status.update(cursor.schedule) {
            $0.chain = cursor.chainStart...cursor.lastIndex
            if appliedIndex <= cursor.lastIndex { $0.failure = nil }
        }
        guard appliedIndex > cursor.lastIndex, try isSegmentDue(cursor, appliedIndex: appliedIndex) else {
            return cursor
        }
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
            } else {
                skipGap(&cursor, upTo: position.index)
            }
            status.update(cursor.schedule) { ($0.chain, $0.failure) = (cursor.chainStart...cursor.lastIndex, nil) }
        }
        return cursor
    }

    private func isSegmentDue(_ cursor: Cursor, appliedIndex: UInt64) throws -> Bool {
        // A key rotation may take less than the interval, and would then destroy keys that a new seal never got.
        try .now >= cursor.nextSegmentAt || appliedIndex - cursor.lastIndex >= Self.pendingEntriesMax
            || status.current.newestBase?.index ?? 0 > cursor.lastIndex
            || snapshots.keyringVersion() != cursor.lastKeyring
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
            firstIndex: cursor.lastIndex + 1, lastIndex: segment.lastIndex, time: max(time ?? cursor.time, cursor.time))
        let fileName = name.text(in: cursor.schedule)
        let content = try await runBlocking { [store] in segment.sealed(as: fileName, with: store.keyring) }
        try await snapshots.requireSnapshotStore().putChangeFile(fileName, content)
        cursor.lastIndex = name.lastIndex
        cursor.time = name.time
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
