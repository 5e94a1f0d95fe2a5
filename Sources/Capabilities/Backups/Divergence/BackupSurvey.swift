internal import CommandLine
package import Operator
package import RecoveryRules
internal import Replicas
package import State

/// Compares a stopped survivor, or a salvaged state, with its backup before it becomes a cluster of its own.
package struct BackupSurvey: Encodable, Sendable {
    /// The member `backup` of the commands' JSON.
    private struct Report: Encodable {
        enum State: String, Encodable {
            case absent = "none"
            case notNewer = "not_newer"
            case newer, uncompared
        }

        var state: State
        var series: String?
        var restoreCommand: String?
        var lost: [Difference]?
        var problem: String?
    }

    /// Nil if the node knows of no backup.
    private let verdict: FormerBackupVerdict?
    /// Lets the cluster repeat the comparison.
    private let record: RecoveryRecord
    /// The directory of the node that a restore would replace.
    private let directory: DataDirectory

    /// - Parameter flags: The command's settings for the store. Without them it is the one that the node last had.
    /// - Parameter node: The stopped node's data directory.
    /// - Parameter scratch: The recovered or salvaged node's directory, where the states that are compared take space.
    package init(
        of store: StateStore, at fork: RecoveryRecord.Fork, isSalvage: Bool, flags: [String: String],
        node: DataDirectory, scratch: DataDirectory, sealKeyFile: String, now: Timestamp
    ) async throws {
        var record = RecoveryRecord(
            isSalvage: isSalvage, recoveredAt: now, committedIndex: fork.committedIndex, backup: nil)
        if fork.lastIndex > fork.committedIndex {
            record.uncommittedEnd = TimelinePosition(timeline: fork.timeline, index: fork.lastIndex)
        }
        let backups = try store.backups.record()
        let settings = Result {
            try BackupSettings(
                StoreNote.source(flags: flags, stoppedIn: node), dataDirectory: scratch.path, sealKeyFile: sealKeyFile,
                reserveFreeByteCount: 0)
        }
        if let earlier = try store.recoveryRecord(), earlier.isBackupUncompared {
            record.backup = earlier.backup
        } else if backups.schedule != nil || (try? settings.get().store) != nil {
            // The other nodes may have set a schedule that this one has not heard of.
            record.backup = .init(
                fork: fork, seriesStart: backups.scheduledAt,
                lastSnapshotAt: backups.schedule == nil ? nil : backups.saveProgress.lastSuccessAt)
        }
        switch (record.backup, settings) {
        case (nil, _): verdict = nil
        case (_, .failure(let error)): verdict = .uncompared("\(error)")
        case (_, .success(let settings)) where settings.store == nil:
            verdict = .uncompared("its place is not known here; give --snapshot-directory or --snapshot-url")
        case (let former?, .success(let settings)):
            let history = LocalHistory(store: store, settings: settings, member: nil)
            verdict = await FormerBackupSearch(history: history, former: former, recoveredAt: now).run()
        }
        if case .notNewer(let time) = verdict { record.backup?.comparedUntil = time }
        self.record = record
        directory = scratch
    }

    package var evidence: RecoveryFacts.Evidence { verdict?.evidence ?? .nothingNewer }

    /// The commands that follow the recovery in its log.
    package var commands: [any StateCommand] {
        var commands: [TimelineCommand] = [.recovery(.begin(record))]
        if case .newer(let backup, _) = verdict { commands.append(.recovery(.recordLoss(.backup(backup)))) }
        return commands
    }

    package func encode(to encoder: any Encoder) throws { try report.encode(to: encoder) }

    private var report: Report {
        switch verdict {
        case nil: Report(state: .absent)
        case .notNewer: Report(state: .notNewer)
        case .newer(_, let newer):
            Report(
                state: .newer, series: newer.series, restoreCommand: newer.restoreCommand, lost: newer.lost,
                problem: newer.problem)
        case .uncompared(let problem): Report(state: .uncompared, problem: problem)
        }
    }

    /// Says what the backup has. Empty if there is none.
    package var text: String {
        switch verdict {
        case nil: ""
        case .notNewer: "The backup has nothing that this node lacks.\n"
        case .uncompared(let problem):
            "The backup cannot be compared: \(problem). It may have values and revocations that this node lacks. "
                + "The node compares it when it runs.\n"
        case .newer(_, let newer):
            "The backup series \(newer.series) is newer than this node"
                + (newer.problem.map { ", and cannot be compared fully: \($0)" } ?? "") + ".\n" + newer.lost.text()
                + "\nTo keep these changes, restore that series instead:\n\(newer.restoreSteps(replacing: directory))"
                + "Then keep all old nodes stopped: they would serve clients beside the restored cluster.\n"
                + "\nIf you go on with this node instead, the cluster serves old values and accepts revoked access keys. It reports "
                + "cluster-reverted until you run 'conclave operator resume'.\n"
        }
    }
}
