internal import CommandLine
internal import Keyring
internal import Node
internal import Processes
internal import Replicas
internal import State

/// Compares a reverted or recovered cluster with the backup series that is ahead of it, in scratch copies.
struct LostHistory: Sendable {
    private let history: LocalHistory

    private var store: StateStore { history.store }
    private var reserve: (directory: String, byteCount: Int) {
        (history.settings.dataDirectory, history.settings.reserveFreeByteCount)
    }

    init(_ history: LocalHistory) { self.history = history }

    /// Returns the newest series that has changes which this cluster lacks, or may have; nil if nothing is lost.
    func find(_ divergence: Divergence) async throws -> RevertRecord.NewerBackup? {
        let catalog = try await listCatalog()
        // The lost history may have gone on in later series.
        let later = catalog.allSeries.filter {
            $0.schedule.start > divergence.schedule.start && catalog.newestSnapshot(of: $0) != nil
                && !catalog.isCopy($0)
                && $0.lastIndex ?? .max >= divergence.overlap.foreignIndex ?? 0
        }
        let candidates = later + [catalog.series(of: divergence.schedule)]
        for series in candidates.sorted(by: { catalog.end(of: $0) > catalog.end(of: $1) }) {
            // Against an earlier state than the fork, an item that came and went would seem unchanged.
            let backup = RevertRecord.NewerBackup(
                series: series.name, sharedIndex: divergence.overlap.isExact ? divergence.overlap.sharedIndex ?? 0 : 0,
                from: divergence.sharedUntil, until: catalog.end(of: series))
            // A right that came and went leaves no difference here, but a region may have received only its grant.
            let report = await report(on: backup, in: catalog) {
                [index = divergence.overlap.sharedIndex ?? 0] lost, newer in
                try lost
                    + newer.recovery.regionsLackingChanges(after: index).map {
                        Difference(type: "region", name: $0, change: .changed, effects: [.accessMayWiden])
                    }
            }
            try Task.checkCancellation()
            if !report.lost.isEmpty || report.problem != nil { return backup }
        }
        return nil
    }

    /// A failure is part of the result, so that the operator can resume without the store.
    func report(on backup: RevertRecord.NewerBackup, afterTaking taken: [Difference]) async -> NewerBackupReport {
        await report(on: backup) { lost, newer in try newer.recovery.losses(lost, afterTaking: taken) }
    }

    /// - Parameter adjustLosses: Gets what this cluster lacks, and the series' newest state.
    func report(
        on backup: RevertRecord.NewerBackup, in listed: BackupCatalog? = nil,
        adjustLosses: @escaping @Sendable ([Difference], StateStore) throws -> [Difference]
    ) async -> NewerBackupReport {
        let address = { history.settings.store?.address(of: $0) ?? $0 }
        var report = NewerBackupReport(
            series: backup.series,
            restoreCommand: history.settings.restoreCommand(from: address("\(backup.series)-TIME.snapshot")))
        do {
            let catalog = if let listed { listed } else { try await listCatalog() }
            guard let series = catalog.allSeries.first(where: { $0.name == backup.series }),
                catalog.newestSnapshot(of: series) != nil
            else { throw CommandFailure("'\(catalog.reader.address)' has no snapshot of it") }
            // Both times are by the writer's clock, since that of a reverted machine may be behind.
            if catalog.end(of: series) > backup.until { report.laterWriteAt = catalog.end(of: series).rfc3339 }
            let name = try catalog.snapshot(for: .latest, in: series.schedule)
            report.restoreCommand = history.settings.restoreCommand(from: address(name))
            let (replay, newer) = try await load(name, of: series, in: catalog)
            do { try await replay.advance(newer, to: .latest, keepingFree: reserve) } catch {
                report.problem = "\(error)"
            }
            guard try newer.committedIndex() > backup.sharedIndex else { return report }
            let fork = try? await state(at: backup.sharedIndex, before: series, in: catalog)
            (report.lost, report.changedHere) = try await runBlocking { try compare(with: newer, forkedAt: fork) }
            report.lost = try await runBlocking { [lost = report.lost] in try adjustLosses(lost, newer) }
            if fork == nil, !report.lost.isEmpty, report.problem == nil {
                report.problem =
                    "it no longer has the state to which this cluster was reverted, so the list may include changes "
                    + "that were made here"
            }
        } catch KeyringError.wrongSeal {
            report.problem = "no seal of this node opens its keys"
        } catch {
            report.problem = "\(error)"
        }
        return report
    }

    func listCatalog() async throws -> BackupCatalog {
        try await BackupCatalog(try history.settings.requireStore(), cluster: store.keyring.clusterID)
    }

    private func load(_ name: String, of series: BackupSeries, in catalog: BackupCatalog) async throws -> (
        BackupReplay, StateStore
    ) {
        let replay = try await BackupReplay(
            snapshot: name, of: series, in: catalog.reader, clusterKeys: store.keyring, unseal: history.sealKey)
        let scratch = try await SharedDirectory.runSerially {
            try StateStore.scratch(
                replay.backup, in: reserve.directory, keepingFree: reserve.byteCount, schema: store.schema
            ).store
        }
        return (replay, scratch)
    }

    /// Rebuilds the last state that both histories share, from an earlier snapshot, its segments and this node's log.
    private func state(at index: UInt64, before newer: BackupSeries, in catalog: BackupCatalog) async throws
        -> StateStore?
    {
        guard index > 0 else { return nil }
        let inspector = FileInspector(history: history, reader: catalog.reader, lastIndex: index)
        for series in catalog.allSeries.reversed() where series.schedule.start <= newer.schedule.start {
            for name in catalog.snapshots where series.schedule.isInSchedule(name) {
                let base = series.base(of: name)
                guard base?.index ?? 0 <= index else { continue }
                // The state of a stopped node may not have reached a snapshot that its log shares.
                if history.member != nil || base == nil || series.schedule != newer.schedule {
                    guard let overlap = try? await inspector.overlap(ofSnapshot: name), overlap.foreignIndex == nil
                    else { continue }
                }
                let (replay, scratch) = try await load(name, of: series, in: catalog)
                // Error ignored: the log may have the entries that the segments lack.
                try? await replay.advance(scratch, toIndex: index, keepingFree: reserve)
                while case let first = try scratch.committedIndex() + 1, first <= index {
                    let entries = await history.committedEntries(first...index)
                    guard let last = entries.last else { return nil }
                    let segment = LogSegment(lastIndex: last.index, entries: entries, stateHash: nil)
                    _ = try await runBlocking { try scratch.replay([segment], until: .index(index)) }
                }
                return scratch
            }
        }
        return nil
    }

    private func compare(with newer: StateStore, forkedAt fork: StateStore?) throws -> (
        lost: [Difference], changedHere: [Difference]
    ) {
        var lost = try Self.changes(from: store, to: newer)
        var changedHere: [Difference] = []
        if let fork {
            let differing = Set(lost.map(\.subject))
            let changedThere = Set(try Self.changes(from: fork, to: newer).map(\.subject))
            changedHere = try Self.changes(from: fork, to: store).filter { differing.contains($0.subject) }
            lost = lost.filter { changedThere.contains($0.subject) }
        }
        // A rotation of the keys revokes the seals that were removed before it.
        if try newer.rekeying().oldestTerm > store.rekeying().oldestTerm {
            lost.append(Difference(type: "setting", name: "cluster keys", change: .rotated, effects: [.accessMayWiden]))
        }
        return (lost.filter { !$0.effects.isEmpty }, changedHere)
    }

    /// Leaves out what other regions own, since they send it again.
    private static func changes(from earlier: StateStore, to later: StateStore) throws -> [Difference] {
        var differences: [Difference] = []
        var accessKeys = AccessKeyComparison()
        try StateComparison(kept: earlier, discarded: later).forEachChange { _, kept, discarded in
            accessKeys.add(kept: kept, discarded: discarded)
            if let difference = Difference(kept: kept, discarded: discarded) { differences.append(difference) }
        }
        let receivedEarlier = try ReceivedData(in: earlier)
        let received = try ReceivedData(in: later)
        return try (differences + accessKeys.differences).filter { try !received.includes($0, since: receivedEarlier) }
    }
}
