internal import CommandLine
internal import Keyring
internal import Node
internal import Processes
internal import Seals
internal import State

/// A scheduled snapshot and the changes that follow it, with the keys that open them.
struct BackupReplay: Sendable {
    /// A segment is missing or unusable. The state has all changes before it.
    struct Interruption: Error, CustomStringConvertible {
        let cause: String
        /// The latest time that can still be restored; nil if only the snapshot can.
        let restorableUntil: Timestamp?

        var description: String {
            restorableUntil.map { "\(cause). The backup can be restored up to \($0.rfc3339)" } ?? cause
        }
    }

    private static let concurrentDownloadsMax = 8
    /// Segments are applied together until they have this size, so that their changes share the written pages.
    private static let batchByteCount = 8 << 20

    /// The snapshot. Its keyring has the keys of all terms that the seal opens.
    let backup: Backup
    /// Keeps a downloaded file alive.
    let snapshot: LocalSnapshot
    /// The seal that was used; nil if the cluster's keys were.
    let sealKey: SealKey?
    /// Segments that are listed later can be put here.
    var series: BackupSeries
    private let reader: any BackupReader
    let base: BaseName?
    private let savedAt: Timestamp
    /// The snapshot's keyring first, then the shipped ones in order.
    private let keyrings: [Keyring]
    /// The addresses of shipped keyrings that cannot be read.
    private let unreadableKeyrings: [String]

    /// Downloads the snapshot and the keyrings, and opens them.
    ///
    /// - Parameter clusterKeys: Used if the seal does not open the snapshot.
    /// - Parameter unseal: Returns a key for the given keyrings, which have the snapshot's keys and come newest first.
    /// - Throws: `KeyringError.wrongSeal` if nothing opens the snapshot.
    init(
        snapshot name: String, of series: BackupSeries, in reader: any BackupReader, clusterKeys: Keyring? = nil,
        unseal: ([SealedKeyring]) async throws -> SealKey?
    ) async throws {
        let snapshot = try await reader.fetch(name)
        let ownKeyrings = try await SharedDirectory.runSerially { try Backup.keyrings(path: snapshot.path) }
        let base = series.base(of: name)
        var shippedKeyrings: [SealedKeyring] = []
        var snapshotKeyrings = ownKeyrings
        var unreadableKeyrings: [String] = []
        for keyring in series.keyrings {
            let fileName = keyring.text(in: series.schedule)
            // An unusable keyring is reported when a segment needs its keys.
            guard let file = try await Self.readKeyring(fileName, in: reader),
                file.clusterID == ownKeyrings.first?.clusterID
            else {
                unreadableKeyrings.append(reader.address(ofChangeFile: fileName))
                continue
            }
            shippedKeyrings.append(file)
            if base?.keys.terms.overlaps(keyring.keys.terms) != false { snapshotKeyrings.insert(file, at: 0) }
        }
        let sealKey = try await unseal(snapshotKeyrings)
        let open = { (file: SealedKeyring) in sealKey.flatMap { try? file.open(with: $0) } }
        let opened = ownKeyrings.compactMap(open).prefix(1) + shippedKeyrings.compactMap(open)
        (backup, keyrings) = try await SharedDirectory.runSerially {
            try Self.open(snapshot.path, with: Array(opened), fallback: clusterKeys)
        }
        let position = try await SharedDirectory.runSerially { [backup] in try backup.header().position }
        self.snapshot = snapshot
        self.sealKey = sealKey
        self.series = series
        self.reader = reader
        savedAt = SnapshotName.savedAt(name) ?? series.schedule.start
        self.unreadableKeyrings = unreadableKeyrings
        self.base = base
        if let base, base.index != position.appliedIndex {
            throw CommandFailure("'\(snapshot.address)' has the content of another snapshot")
        }
    }

    /// - Returns: Nil if the file is unusable for a lasting reason.
    private static func readKeyring(_ name: String, in reader: any BackupReader) async throws -> SealedKeyring? {
        do { return try SealedKeyring(try await reader.readChangeFile(name), from: name) } catch {
            if let failure = error as? StoreAccessFailure, failure.isRetryable { throw CommandFailure(failure) }
            return nil
        }
    }

    private static func open(_ path: String, with keyrings: [Keyring], fallback: Keyring?) throws -> (Backup, [Keyring])
    {
        for candidates in [keyrings] + (fallback.map { [keyrings + [$0]] } ?? []) {
            guard let newest = candidates.max(by: { $0.terms.upperBound < $1.terms.upperBound }) else { continue }
            do {
                return (try Backup(path: path, keyring: try newest.merging(candidates)), candidates)
            } catch SnapshotError.unknownKey {
                continue
            }
        }
        throw KeyringError.wrongSeal
    }

    // MARK: Replaying

    /// Applies the changes up to `point` to a state that was restored from ``backup``. Call it again to go further.
    ///
    /// - Parameter point: ``BackupCatalog`` must have found a time to be within a range.
    /// - Parameter progress: Gets the numbers of applied entries and of all entries.
    /// - Returns: The time that the state has reached.
    /// - Throws: ``Interruption``, or an error of the store, the disk or the observer.
    @discardableResult
    func advance(
        _ store: StateStore, to point: RestorePoint, observer: (any ReplayObserver)? = nil,
        keepingFree reserve: (directory: String, byteCount: Int)? = nil, progress: (Int, Int) -> Void = { _, _ in }
    ) async throws -> Timestamp {
        let startIndex = try store.committedIndex()
        if case .time(let time) = point {
            try await authenticateBase()
            guard base?.time != time else { return time }
            let period = series.period(at: time)
            let earlierSegments = series.chain(after: startIndex).prefix { $0.firstIndex <= period.startIndex }
            try await apply(earlierSegments, to: store, until: .index(period.startIndex), observer, reserve, progress)
            try await apply(
                segments(after: try store.committedIndex(), upTo: time), to: store,
                until: .time(time, lastIndex: period.lastIndex), observer, reserve, progress)
            let reachedIndex = try store.committedIndex()
            let nextSegments = series.chain(after: reachedIndex).prefix(2)
            if let index = await lastWrite(dated: time, after: reachedIndex, in: nextSegments, schema: store.schema),
                index <= period.lastIndex
            {
                try await apply(
                    nextSegments.prefix { $0.firstIndex <= index }, to: store, until: .index(index), observer, reserve,
                    progress)
            }
            return time
        }
        let chain = chainIncludingDamage(after: startIndex)
        let lastIndex = chain.last?.lastIndex ?? startIndex
        try await apply(chain[...], to: store, until: .index(lastIndex), observer, reserve, progress)
        try requireNoGap(after: lastIndex)
        let end = series.lastTime(upTo: lastIndex) ?? savedAt
        return base == nil ? max(end, savedAt) : end
    }

    /// Returns the segments that are needed for a time. Later ones are not read, so their damage does not matter.
    func segments(after index: UInt64, upTo time: Timestamp) -> ArraySlice<SegmentName> {
        let period = series.period(at: time)
        let chain = series.chain(after: max(index, period.startIndex))
        return chain.firstIndex { $0.time >= time || $0.lastIndex >= period.lastIndex }.map { chain[...$0] }
            ?? chain[...]
    }

    /// Appends a damaged segment that would continue the chain, so that the replay fails there and names it.
    private func chainIncludingDamage(after index: UInt64) -> [SegmentName] {
        let chain = series.chain(after: index)
        return chain + series.damagedSegments.filter { $0.lastIndex > chain.last?.lastIndex ?? index }.prefix(1)
    }

    /// Like ``advance(_:to:observer:keepingFree:progress:)``, up to a log entry.
    func advance(_ store: StateStore, toIndex index: UInt64, keepingFree reserve: (directory: String, byteCount: Int))
        async throws
    {
        let chain = chainIncludingDamage(after: try store.committedIndex())
        try await apply(chain.prefix { $0.firstIndex <= index }, to: store, until: .index(index), nil, reserve) {
            _, _ in
        }
        let lastIndex = try store.committedIndex()
        guard lastIndex < index else { return }
        try requireNoGap(after: lastIndex)
        throw Interruption(
            cause: "the changes after log entry \(lastIndex) are not in '\(reader.address)'",
            restorableUntil: series.lastTime(upTo: lastIndex))
    }

    private func requireNoGap(after lastIndex: UInt64) throws(Interruption) {
        if let later = series.bases.last, later.index > lastIndex, series.segments.last?.lastIndex ?? 0 <= lastIndex {
            let name = series.schedule.fileName(at: later.savedAt)
            throw Interruption(
                cause:
                    "log entries \(lastIndex + 1) to \(later.index) are missing, before '\(reader.address(of: name))'",
                restorableUntil: series.lastTime(upTo: lastIndex))
        }
        guard
            let next = series.segments.filter({ $0.lastIndex > lastIndex }).min(by: { $0.firstIndex < $1.firstIndex })
        else { return }
        throw Interruption(
            cause:
                "log entries \(lastIndex + 1) to \(next.firstIndex - 1) are missing, before '\(address(of: next))'",
            restorableUntil: series.lastTime(upTo: lastIndex))
    }

    /// The base's name decides which moments the snapshot precedes, so it must come from the cluster.
    private func authenticateBase() async throws {
        guard let name = base?.text(in: series.schedule) else { return }
        let stateHash = try await download(name).get().stateHash
        guard try await SharedDirectory.runSerially({ [backup] in try backup.header() }).position.stateHash == stateHash
        else { throw CommandFailure("'\(snapshot.address)' has the content of another snapshot") }
    }

    private func apply(
        _ names: ArraySlice<SegmentName>, to store: StateStore, until limit: ReplayLimit,
        _ observer: (any ReplayObserver)?, _ reserve: (directory: String, byteCount: Int)?,
        _ progress: (Int, Int) -> Void
    ) async throws {
        let startIndex = try store.committedIndex()
        let total = Int(clamping: (names.last?.lastIndex ?? startIndex) - startIndex)
        var remaining = names
        var batch = try await downloadBatch(remaining, schema: store.schema)
        while !remaining.isEmpty {
            let (segments, downloadFailure) = batch
            let laterNames = remaining.dropFirst(segments.count)
            async let nextBatch = downloadBatch(downloadFailure == nil ? laterNames : [], schema: store.schema)
            if let reserve {
                try InsufficientScratchSpace.check(
                    reserve.directory, for: 4 * Self.batchByteCount, keepingFree: reserve.byteCount)
            }
            do {
                if try await runBlocking({ try store.replay(segments, until: limit, observer: observer) }) { return }
            } catch let failure as ReplayFailure {
                let name = remaining[remaining.startIndex + failure.segmentNumber]
                throw Interruption(
                    cause: "'\(address(of: name))' \(failure.reason)" + keyringNote,
                    restorableUntil: series.lastTime(upTo: max(name.firstIndex - 1, base?.index ?? 0)))
            }
            let appliedIndex = try store.committedIndex()
            if let downloadFailure {
                throw Interruption(
                    cause: downloadFailure.description, restorableUntil: series.lastTime(upTo: appliedIndex))
            }
            progress(Int(clamping: appliedIndex - startIndex), total)
            remaining = laterNames
            batch = try await nextBatch
        }
    }

    /// Downloads and decrypts the first segments, up to one that fails.
    private func downloadBatch(_ names: ArraySlice<SegmentName>, schema: Schema) async throws -> (
        [LogSegment], CommandFailure?
    ) {
        var segments: [LogSegment] = []
        var byteCount = 0
        while byteCount < Self.batchByteCount, segments.count < names.count {
            try Task.checkCancellation()
            // Segments with many entries are large, and are fetched two at a time to bound the memory.
            let next = names.dropFirst(segments.count).prefix(Self.concurrentDownloadsMax)
            let group = next.contains { $0.lastIndex - $0.firstIndex > 500 } ? next.prefix(2) : next
            let downloads = group.map { name in Task { try await download(name) } }
            defer { for download in downloads { download.cancel() } }
            for download in downloads {
                switch try await download.value {
                case .failure(let failure): return (segments, failure)
                case .success(let segment):
                    segments.append(try await runBlocking { segment.decrypted(with: backup.keyring, schema: schema) })
                    byteCount += segment.byteCount
                }
            }
        }
        return (segments, nil)
    }

    /// Gives a segment without commit times the time in its name, as an upper bound.
    func download(_ name: SegmentName) async throws -> Result<LogSegment, CommandFailure> {
        try await download(name.text(in: series.schedule)).map { stored in
            var segment = stored
            let bound = CommitTimes.Mark(lastIndex: name.lastIndex, time: name.time, isExact: false)
            segment.commitTimes = stored.commitTimes ?? CommitTimes(marks: [bound])
            return segment
        }
    }

    /// - Returns: A failure if the file is missing or damaged.
    /// - Throws: If the store cannot be read.
    private func download(_ name: String) async throws -> Result<LogSegment, CommandFailure> {
        do {
            let file = try await reader.readChangeFile(name)
            return .success(
                try await runBlocking { try LogSegment(opening: file, ofChangeFile: name, with: backup.keyring) })
        } catch let failure as StoreAccessFailure {
            throw CommandFailure(failure)
        } catch let failure as LogSegment.Failure {
            return .failure(
                CommandFailure("'\(reader.address(ofChangeFile: name))' \(failure)" + keyringNote))
        } catch {
            return .failure(CommandFailure("\(error)"))
        }
    }

    /// Added to a segment's failure, which a missing keyring may have caused.
    private var keyringNote: String {
        unreadableKeyrings.last.map { " (and the keyring '\($0)' cannot be read)" } ?? ""
    }

    private func address(of segment: SegmentName) -> String {
        reader.address(ofChangeFile: segment.text(in: series.schedule))
    }

    // MARK: Founding a cluster

    /// Leaves a replayed state with only the keys that it needs, so that the new cluster gets none of the original's
    /// later keys. A shared seal that opened the backup stays, since the operator may no longer have the earlier ones.
    func dropUnusedKeys(of store: StateStore) throws {
        let keyTerm = store.keyring.currentTerm
        let sufficient = keyrings.filter { $0.terms.upperBound >= keyTerm }
        guard let earliest = sufficient.min(by: { $0.terms.upperBound < $1.terms.upperBound }) else { return }
        let oldestTerm = try store.rekeying().oldestTerm
        store.keyring.replaceKeys(with: try earliest.merging(keyrings, from: oldestTerm))
        if let seal = earliest.seals.first(where: { $0.label.isShared && $0.recipient == sealKey?.recipient }) {
            try SealRecord.keepSharedSeal(afterRestore: seal, in: store)
        }
    }
}

extension CommandFailure {
    fileprivate init(_ failure: StoreAccessFailure) {
        self.init("\(failure); run the command again when the file can be read")
    }
}
