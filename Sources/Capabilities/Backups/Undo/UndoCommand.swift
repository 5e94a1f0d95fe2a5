internal import ArgumentParser
internal import CommandLine
internal import Node
internal import Operator
internal import ParameterStore
internal import Processes
internal import Replicas
internal import Seals
internal import Secrets
internal import State
internal import Telemetry

/// `conclave operator undo`: returns secrets and parameters to an earlier state, in the running cluster.
struct UndoCommand<Main: Program>: AsyncParsableCommand, NodeFilesCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "undo", abstract: "Put secrets and parameters back as they were at an earlier time.",
            discussion: """
                The command shows its plan, and asks. It reads the continuous backup through the node; without one, it uses the version \
                history. It writes new versions, so an undo can be undone. If it is interrupted, run it again. Run this as the user who runs the node, or with sudo.

                Example:
                  conclave operator undo --since 10m --prefix prod/ --data-dir /var/lib/conclave
                """)
    }

    private static var concurrentWritesMax: Int { 16 }

    @Option(
        help: ArgumentHelp("Undo the changes after this time, like 2026-01-31T12:00:00Z or 10m.", valueName: "time"))
    var since: String
    @Option(help: "Only names that begin with this text; with ssm:, only parameters. Can be repeated.")
    var prefix: [String] = []
    @Option(help: "Only the changes of this user, role, session or root, by name or ARN. Can be repeated.")
    var principal: [String] = []
    @OptionGroup var confirmation: Confirmation<PlainConsent>
    @Flag(help: "Use only the version history, for when the backup cannot be read.")
    var versionsOnly = false
    @Option(help: KeyChoice.help)
    var kmsKey: KeyChoice?
    @OptionGroup var seal: SealOptions
    @OptionGroup var node: LocalNodeOptions

    func validate() throws {
        do throws(CommandFailure) { _ = try parsePrefixes() } catch { throw ValidationError(error.description) }
        guard !principal.contains("") else {
            throw ValidationError("--principal is empty; leave it out to undo the changes of all callers")
        }
        guard !principal.contains(where: { $0.contains("*") }) else {
            throw ValidationError("--principal takes no pattern; give one name or ARN, or a role for all its sessions")
        }
    }

    private func parsePrefixes() throws(CommandFailure) -> [NameSelection] {
        let prefixes = try prefix.map { text throws(CommandFailure) in try NameSelection(prefix: text) }
        guard !prefixes.contains(where: { $0.name.isEmpty }) else {
            throw CommandFailure("--prefix is empty; leave it out to undo the changes of all names")
        }
        return prefixes
    }

    /// Identifies this undo in its checkpoint.
    private var checkpointOptions: [String?] {
        let lists = [prefix.map { NameSelection($0).folderText }, principal]
        return [since] + lists.map { $0.isEmpty ? nil : $0.sorted().joined(separator: " ") }
    }

    var readsOperatorFiles: Bool { seal.namesFiles }
    var nodeDirectory: DataDirectory? { get throws { try node.directory } }

    func run() async throws {
        let now = WallClock.now
        let givenTime = try RestorePoint.time(since, option: "--since", now: now)
        guard givenTime <= now else {
            throw CommandFailure("\(givenTime.rfc3339) is in the future; check its time zone")
        }
        let cluster = try RunningCluster(node, seal: seal, schema: Main.schema)
        let directory = cluster.client.directory.path
        let requested = UndoSelection(
            since: resumedTime(in: directory, at: now) ?? givenTime, prefixes: try parsePrefixes(),
            principals: principal)
        let planner = try UndoPlanner(
            try await readHistory(requested, of: cluster), at: WallClock.now, keyChoice: kmsKey)
        try requireUnambiguousPrincipals(planner.history)
        let selection = planner.selection
        var report = try makeReport(planner)
        try requireMatchingPrefixes(planner.history)
        // The plan comes first, since its rows may say why an author is not known.
        let unknownAuthors = try unknownAuthorsFailure(planner.history)
        guard unknownAuthors == nil, !confirmation.isDryRun, report.writeCount > 0 else {
            let isFinal = unknownAuthors == nil && !confirmation.isDryRun
            if isFinal, UndoCheckpoint.read(in: directory)?.since == selection.since {
                try UndoCheckpoint.remove(in: directory)
            }
            let text = report.planText + (confirmation.isDryRun ? "Dry run: nothing was changed.\n" : "")
            return try CommandReport(
                report, verbatim: ColouredText(text), failure: isFinal ? report.failure : unknownAuthors
            )
            .print(as: node.format)
        }
        if node.format == .text { FileHandles.print(report.planText) }
        guard try confirmation.confirm(typing: "undo", node.format) else { return }

        // Reads the keys again, since they may have been rotated while the command waited.
        let writer = try RunningCluster(node, seal: seal, schema: Main.schema).writer(undoSince: selection.since)
        try UndoCheckpoint(
            options: checkpointOptions, sinceMilliseconds: selection.since.millisecondsSince1970,
            startedAtMilliseconds: WallClock.now.millisecondsSince1970
        ).write(in: directory)
        let interruption = await write(&report, planner, with: writer)
        // Before printing, which may fail.
        if interruption == nil { try UndoCheckpoint.remove(in: directory) }
        let stop = interruption.map {
            CommandFailure("the undo stopped: \($0); to finish it, run it again with --since \(report.since)")
        }
        try CommandReport(report, verbatim: ColouredText(report.resultText), failure: stop ?? report.failure)
            .print(as: node.format)
    }

    // MARK: Planning

    /// Returns the time of an interrupted undo that this run continues.
    private func resumedTime(in directory: String, at now: Timestamp) -> Timestamp? {
        guard let checkpoint = UndoCheckpoint.read(in: directory) else { return nil }
        guard checkpoint.options == checkpointOptions, checkpoint.isRecent(at: now) else {
            FileHandles.warn("an undo with --since \(checkpoint.since.rfc3339) did not finish.")
            return nil
        }
        FileHandles.printToStandardError("Continuing the interrupted undo back to \(checkpoint.since.rfc3339).")
        return checkpoint.since
    }

    private func readHistory(_ selection: UndoSelection, of cluster: RunningCluster) async throws -> any ChangeHistory {
        do {
            if !versionsOnly, let reader = try NodeBackupReader(of: cluster) {
                return try await BackupHistory.read(selection, from: reader, of: cluster)
            }
        } catch  where error is CommandFailure || error is BackupReplay.Interruption {
            throw CommandFailure("\(error); to undo what the version history still has, add --versions-only")
        }
        FileHandles.warn((versionsOnly ? "" : "the cluster has no continuous backup: ") + VersionHistory.limits + ".")
        return try VersionHistory(selection, in: try cluster.currentState())
    }

    private func makeReport(_ planner: UndoPlanner) throws -> UndoReport {
        let progress = ProgressLine("Planning")
        defer { progress.end() }
        var report = UndoReport(
            since: planner.selection.since.rfc3339, source: planner.history is BackupHistory ? "backup" : "versions")
        let items = planner.history.items.map { (key: "\($0.account) \($0.name) \($0.kind)", id: $0) }.sorted {
            $0.key < $1.key
        }
        var differences: [Difference] = []
        for (number, (_, id)) in items.enumerated() {
            progress.update("Planning", done: number, of: items.count)
            guard let plan = try planner.plan(for: id) else { continue }
            report.items.append(
                UndoReport.Item(
                    id: id, action: plan.action, restores: plan.restored, notes: plan.notes,
                    evicts: plan.evictedVersion, needsKeyChoice: plan.needsKeyChoice
                ))
            guard !plan.widenedAttributes.isEmpty else { continue }
            differences.append(
                Difference(
                    type: id.kind, name: plan.arn ?? id.name, change: plan.action == .recreate ? .deleted : .changed,
                    attributes: plan.widenedAttributes, effects: [.accessMayWiden]))
        }
        progress.end()
        report.differences = differences.isEmpty ? nil : differences
        let changedReplicas = try planner.changedReplicas()
        report.changedReplicas = changedReplicas.isEmpty ? nil : changedReplicas
        return report
    }

    /// Says whom each short name stands for, and fails if that is more than one of the authors.
    private func requireUnambiguousPrincipals(_ history: any ChangeHistory) throws {
        for name in principal where PrincipalName(name) != .arn(name) {
            let arns = Set(try history.authors().flatMap(PrincipalName(name).identities)).sorted()
            guard arns.count <= 1 else {
                throw CommandFailure(
                    "--principal \(name) matches \(arns.count) callers; give the ARN of each that you mean: "
                        + arns.prefix(10).joined(separator: ", "))
            }
            if let arn = arns.first { FileHandles.printToStandardError("--principal \(name) is \(arn).") }
        }
    }

    /// Refuses a prefix that selects no item, changed or not.
    private func requireMatchingPrefixes(_ history: any ChangeHistory) throws {
        var unmatched = history.selection.prefixes
        for item in history.items { unmatched.removeAll(where: item.hasPrefix) }
        if !unmatched.isEmpty {
            let allItems = try ItemID.all(changedAfter: Timestamp(millisecondsSince1970: 0), in: history.currentState)
            for item in allItems { unmatched.removeAll(where: item.hasPrefix) }
        }
        guard let prefix = unmatched.first else { return }
        throw CommandFailure("nothing was changed, since \(prefix.noMatchWarning)")
    }

    /// Returns the refusal of principals that have changed nothing while others have. They are probably mistyped.
    private func unknownAuthorsFailure(_ history: any ChangeHistory) throws -> CommandFailure? {
        guard !principal.isEmpty else { return nil }
        let authors = try history.authors().sorted()
        let unknown = principal.filter { name in
            !authors.contains { UndoSelection.matches(author: $0, principal: name) }
        }
        guard !authors.isEmpty, !unknown.isEmpty else { return nil }
        return CommandFailure(
            "no change is known to be by \(unknown.joined(separator: " or ")), so nothing was changed; correct that "
                + "--principal\(unknown.count < principal.count ? ", or leave it out" : ""). "
                + "The known authors are \(authors.listed(atMost: 10))")
    }

    // MARK: Writing

    /// Writes several items at a time, and records each result in the report.
    ///
    /// - Returns: The error that ended the undo early, if any.
    private func write(_ report: inout UndoReport, _ planner: UndoPlanner, with writer: RestoreWriter) async -> (
        any Error
    )? {
        let progress = ProgressLine("Writing")
        defer { progress.end() }
        let pending = report.items.enumerated().filter { $0.element.action != .leave }.map {
            ($0.offset, $0.element.id)
        }
        var interruption: (any Error)?
        await withTaskGroup(of: (Int, (any Error)?).self) { group in
            var remaining = pending[...]
            func startNext() {
                guard interruption == nil, let (index, id) = remaining.popFirst() else { return }
                group.addTask {
                    do { try await runBlocking { try planner.plan(for: id)?.write(writer) } } catch {
                        return (index, error)
                    }
                    return (index, nil)
                }
            }
            for _ in 0..<Self.concurrentWritesMax { startNext() }
            while let (index, error) = await group.next() {
                if let error, let refusal = Self.classify(error) {
                    (report.items[index].result, report.items[index].error) = refusal
                } else if let error {
                    interruption = interruption ?? (error as? SecretRestoration.PartialRestore)?.cause ?? error
                } else {
                    report.items[index].result = .done
                }
                progress.update("Writing", done: pending.count - remaining.count, of: pending.count)
                startNext()
            }
        }
        return interruption
    }

    /// - Returns: Nil if the error is not about one item, as when the node has stopped.
    private static func classify(_ error: any Error) -> (UndoReport.Result, String)? {
        switch error {
        case StoreFailure.expired: nil
        case StoreFailure.accessChanged, StoreFailure.refusal(SecretFailure.secretNotFound):
            (.conflict, "it changed after the plan, and is left alone")
        case StoreFailure.refusal(SecretFailure.secretAlreadyExists),
            StoreFailure.refusal(SecretFailure.nameScheduledForDeletion):
            (.conflict, "its name was used again after the plan")
        case let failure as StoreFailure where failure.isParameterNameTaken:
            (.conflict, "its name was used again after the plan")
        case let failure as StoreFailure: (.failed, failure.parameterRefusalText ?? "\(failure)")
        case is SecretRestoration.ConcurrentChange: (.partial, "\(error)")
        case let partial as SecretRestoration.PartialRestore:
            classify(partial.cause).map { _ in (.failed, "\(partial)") }
        case is SecretRestoration.MissingKey, is ParameterRestoration.Refusal: (.failed, "\(error)")
        default: nil
        }
    }
}
