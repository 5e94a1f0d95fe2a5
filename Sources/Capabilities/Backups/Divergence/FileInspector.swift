internal import Keyring
internal import Node
internal import Processes
internal import Seals
internal import State

/// Authenticates files of the backup, and compares them with this cluster's history.
///
/// The node must have passed a read barrier since the files were listed, so that it has all that an earlier leader has
/// stored.
struct FileInspector: Sendable {
    private static let readTimeout = Duration.seconds(15)

    let history: LocalHistory
    let reader: any BackupReader
    /// The end of the history to compare with.
    let lastIndex: UInt64
    /// This cluster has stored no entry after this one. That decides for entries that the node no longer knows.
    var storedIndexMax = UInt64.max

    private var store: StateStore { history.store }

    /// - Returns: Nil if the file is gone, or not authentic.
    /// - Throws: ``StoreAccessFailure``.
    func overlap(of name: SegmentName, in schedule: SnapshotName) async throws -> LogOverlap? {
        guard let segment = try await open(name.text(in: schedule), in: schedule) else { return nil }
        var ownEntries: ArraySlice<Applier.Entry> = []
        var proposals: RecentProposals?
        var matches: [(index: UInt64, isEqual: Bool?)] = []
        for entry in segment.entries where matches.last?.isEqual != false {
            guard entry.index <= lastIndex else {
                matches.append((entry.index, false))
                continue
            }
            if ownEntries.isEmpty {
                ownEntries = await history.committedEntries(entry.index...min(segment.lastIndex, lastIndex))[...]
            }
            if let own = ownEntries.popFirst() {
                matches.append((entry.index, own.term == entry.term && own.sealedBytes == entry.sealedBytes))
                continue
            }
            if proposals == nil { proposals = try RecentProposals(of: store) }
            matches.append((entry.index, proposals?[entry.index].flatMap { own in id(of: entry).map { $0 == own } }))
        }
        return overlap(matches)
    }

    /// - Returns: Nil if the file is not authentic.
    /// - Throws: ``StoreAccessFailure``, or `SnapshotError.unknownKey`.
    func overlap(ofSnapshot name: String) async throws -> LogOverlap? {
        guard let theirs = try await proposals(inSnapshot: name) else { return nil }
        let ours = try RecentProposals(of: store)
        let windowStart = ours.indexes.first ?? .max
        var matches: [(index: UInt64, isEqual: Bool?)] = []
        for index in theirs.indexes where matches.last?.isEqual != false {
            if index > lastIndex || index >= windowStart {
                matches.append((index, index <= lastIndex && ours[index] == theirs[index]))
            } else {
                matches.append(
                    (index, await history.committedEntries(index...index).first.flatMap(id).map { $0 == theirs[index] })
                )
            }
        }
        return overlap(matches)
    }

    /// Finds by bisection where a series leaves this cluster's log.
    ///
    /// - Returns: Also the first segment that has a foreign entry; nil if no authentic one was found.
    func fork(in series: BackupSeries) async throws -> (overlap: LogOverlap, segment: SegmentName?) {
        var result = LogOverlap()
        var firstForeign: SegmentName?
        var remaining = series.segments[...]
        while !remaining.isEmpty {
            let middle = remaining.startIndex + remaining.count / 2
            let name = remaining[middle]
            let overlap = try await overlap(of: name, in: series.schedule)
            if let index = overlap?.sharedIndex { result.sharedIndex = max(index, result.sharedIndex ?? 0) }
            if let index = overlap?.foreignIndex { (result.foreignIndex, firstForeign) = (index, name) }
            let isAfterFork =
                overlap?.foreignIndex != nil || overlap == nil && name.lastIndex > min(lastIndex, storedIndexMax)
            remaining = isAfterFork ? remaining[..<middle] : remaining[(middle + 1)...]
        }
        result.isExact = result.sharedIndex.map { $0 + 1 == result.foreignIndex } ?? false
        return (result, firstForeign)
    }

    /// - Returns: Nil if the file is gone, or not authentic.
    func open(_ name: String, in schedule: SnapshotName) async throws -> LogSegment? {
        guard let file = try await read(name) else { return nil }
        if let segment = try? LogSegment(opening: file, ofChangeFile: name, with: store.keyring) { return segment }
        // The other history may have rotated the keys.
        let files = try await reader.listChangeFiles(schedule.changeFilePrefix(KeyringName.kind), after: "")
        for keyringName in BackupSeries(schedule, files: files).keyrings.reversed().map({ $0.text(in: schedule) }) {
            if let content = try await read(keyringName), let sealed = try? SealedKeyring(content, from: keyringName),
                sealed.clusterID == store.keyring.clusterID, let key = await history.sealKey(opening: [sealed]),
                let segment = try? LogSegment(opening: file, ofChangeFile: name, with: try sealed.open(with: key))
            {
                return segment
            }
        }
        return nil
    }

    private func overlap(_ matches: [(index: UInt64, isEqual: Bool?)]) -> LogOverlap {
        LogOverlap(matches.map { ($0.index, $0.isEqual ?? ($0.index > storedIndexMax ? false : nil)) })
    }

    private func read(_ name: String) async throws -> [UInt8]? {
        let timeout = StoreAccessFailure(
            description: "reading '\(reader.address(ofChangeFile: name))' timed out", isRetryable: true)
        do {
            return try await withDeadline(.now + Self.readTimeout, orThrow: timeout) {
                try await reader.readChangeFile(name)
            }
        } catch  where !(error is StoreAccessFailure) {
            try Task.checkCancellation()
            return nil
        }
    }

    private func proposals(inSnapshot name: String) async throws -> RecentProposals? {
        let file: LocalSnapshot
        do { file = try await reader.fetch(name) } catch { throw StoreAccessFailure(description: "\(error)") }
        defer { withExtendedLifetime(file) {} }
        do {
            let keyrings = try await SharedDirectory.runSerially { try Backup.keyrings(path: file.path) }
            let key = await history.sealKey(opening: keyrings.filter { $0.clusterID == store.keyring.clusterID })
            return try await SharedDirectory.runSerially {
                try RecentProposals(
                    of: try key.map { try Backup(path: file.path, seal: $0) }
                        ?? Backup(path: file.path, keyring: store.keyring))
            }
        } catch SnapshotError.unknownKey(let reference) {
            throw SnapshotError.unknownKey(reference: reference)
        } catch SnapshotError.file(let failure) {
            throw StoreAccessFailure(description: "\(failure)")
        } catch {
            try Task.checkCancellation()
            return nil
        }
    }

    private func id(of entry: Applier.Entry) -> [UInt8]? {
        entry.mutation(with: store.keyring, schema: store.schema).map(RecentProposals.id)
    }
}

extension Applier.Entry {
    fileprivate var sealedBytes: [UInt8] { if case .sealed(let bytes) = content { bytes } else { [] } }
}
