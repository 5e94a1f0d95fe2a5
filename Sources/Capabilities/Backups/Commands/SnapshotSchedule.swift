internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import FoundationEssentials
internal import Keyring
internal import Node
internal import Operator
internal import State

extension SnapshotCommands {
    struct Schedule: AsyncParsableCommand {
        enum Term: String, ResettableTerm { case keep, continuous }

        static let configuration = CommandConfiguration(
            commandName: "schedule", abstract: "Schedule backups, or show the schedule and its results.",
            discussion: """
                The leader saves snapshots to its snapshot-directory or snapshot-url, settings of 'conclave serve': name the same place on every \
                node. Between snapshots it ships every change there within ten seconds. Each snapshot is read back, and once a day the newest is \
                restored with its changes as a test. Without an option the command shows the results. Options that you leave out keep their \
                values; --reset returns one to its default.
                Example:
                  conclave operator snapshot schedule --every 6h --keep 14 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Option(
            name: .customLong("every"),
            help: ArgumentHelp("Time between two snapshots, like 30m, 6h or 1d.", valueName: "duration"))
        var interval: String?
        @Option(
            name: .customLong("keep"),
            help: "How many snapshots to keep; older ones are deleted. (default: 14)")
        var keptCount: UInt32?
        @Flag(
            name: .customLong("continuous"), inversion: .prefixedNo,
            help: "Ship every change between snapshots. (default: on)")
        var isContinuous: Bool?

        @Flag(name: .customLong("disable"), help: "Stop saving snapshots and changes. Existing files stay.")
        var isOff = false
        @OptionGroup var reset: ResetOption<Term>

        private var namesTerm: Bool { interval != nil || keptCount != nil || isContinuous != nil || !reset.isEmpty }

        func validate() throws {
            try reset.validate(given: [.keep: keptCount != nil, .continuous: isContinuous != nil])
        }

        func run() async throws {
            guard !isOff || !namesTerm else { throw CommandFailure("--disable cannot be combined with other options") }
            guard keptCount != 0 else {
                throw CommandFailure("at least one snapshot must be kept (--keep)")
            }
            if isOff {
                try node.send(ScheduleSnapshotsRequest(intervalSeconds: 0, keptCount: 0))
                return node.printSuccess("No snapshot is saved any more.")
            }
            if namesTerm { try changeSchedule() }
            let (status, json) = try node.sendKeepingJSON(GetBackupStatusRequest())
            let warnings = interval != nil && status.isCopy == true ? [ScheduleSettings.copyWarning] : []
            try CommandReport(nodeJSON: json, verbatim: ColouredText(status.text), warnings: warnings).print(
                as: node.format)
        }

        private func changeSchedule() throws {
            let seconds = try interval.map {
                try DurationText.seconds($0, option: "--every", max: ScheduleSettings.intervalSecondsMax)
            }
            let keepsCount = keptCount == nil && !reset.contains(.keep)
            let current = seconds == nil || keepsCount ? try node.send(GetBackupStatusRequest()) : nil
            guard let intervalSeconds = seconds.map(UInt32.init) ?? current?.intervalSeconds else {
                throw CommandFailure.noSchedule
            }
            try node.send(
                ScheduleSnapshotsRequest(
                    intervalSeconds: intervalSeconds,
                    keptCount: reset.value(.keep, given: keptCount, stored: current?.keptCount)
                        ?? ScheduleSettings.keptCountDefault,
                    isContinuous: isContinuous ?? (reset.contains(.continuous) ? true : nil),
                    keepsInterval: seconds == nil, keepsCount: keepsCount))
        }
    }

    struct Drill: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "drill",
            abstract: "Prove that the newest scheduled snapshot and the changes after it can be restored.",
            discussion: """
                The node restores the snapshot beside its data, compares every row with the file, and opens every value. Then it replays the shipped \
                changes, compares the result with its own state, and deletes the copy. The cluster serves meanwhile, and records the time of the drill.
                Example:
                  conclave operator snapshot drill --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let progress = ProgressLine("Restoring the newest snapshot as a drill")
            defer { progress.end() }
            let (proof, json) = try node.sendKeepingJSON(DrillSnapshotRequest())
            progress.end()
            if node.format == .json { return FileHandles.print(json) }
            FileHandles.print(
                "Proved: '\(proof.file)' can be restored. Secrets: \(proof.secrets), values opened: \(proof.values).\n"
                    + (proof.entries.map { "With the \($0) log entries after it, it equals the cluster's state.\n" }
                        ?? ""))
        }
    }
}

extension BackupStatus {
    private var changesText: String {
        guard continuous != false else { return "not shipped; to ship them, give --continuous" }
        guard let lag else { return "not known yet; they are shipped once a node leads" }
        return (lag.seconds == 0 ? "all shipped" : "those of the last \(lag.seconds) s are not shipped")
            + (lag.failure.map { "\n    The last upload failed: \($0)" } ?? "")
    }

    fileprivate var text: String {
        guard let intervalSeconds, let keptCount else {
            return "No snapshots are scheduled. To schedule them, give --every.\n"
        }
        func time(_ seconds: Int64?) -> String {
            seconds.map { "\(UTCTime(millisecondsSince1970: $0 * 1_000).text.prefix(16)) UTC" } ?? "never"
        }
        func failure(_ jobName: String, _ reason: String?, at seconds: Int64?) -> String {
            reason.map { "\n    The next \(jobName) failed\(seconds.map { " at \(time($0))" } ?? ""): \($0)" } ?? ""
        }
        let interval = DurationText.text(Int64(intervalSeconds))
        let problem =
            saveFailure != nil
            ? "Snapshots are failing." : nodeProblem != nil ? "This node cannot save snapshots." : nil
        let headline =
            problem.map { "\($0) The schedule asks for one every \(interval), and keeps the newest \(keptCount)." }
            ?? "A snapshot is saved every \(interval), and the newest \(keptCount) are kept."
        return """
            \(headline)
            Changes:        \(changesText)
            Last saved:     \(time(savedAt))\(failure("one", saveFailure, at: saveFailedAt))
            Last restored:  \(time(provedAt))\(failure("proof", proofFailure, at: proofFailedAt))
            \(nodeProblem.map { "This node could not save a snapshot as the leader: \($0)\n" } ?? "")
            """
    }
}
