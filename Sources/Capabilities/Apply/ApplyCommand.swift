internal import AWSClient
internal import AccessGrants
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Notifications
internal import Operator
internal import Providers
internal import SignIn

struct ApplyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Make grants and settings match a YAML file.",
        discussion: """
            The file has a name and a list of grants, whose keys are the flags of 'access grant'. On a node it may \
            also have sign-in, providers, snapshot-schedule and receivers, which are left alone if absent.

              name: production
              grants:
                - {team: payments, read: prod/payments/*}
                - {team: payments, write: prod/*, approvers: security}

            A grant ends when it leaves the file of that name; a grant of no file is never touched. The plan also names \
            the other rights that give access. Access that somebody has revoked or narrowed by hand is not given \
            back, and fails the run. The exit status is 2 for an error, or while a region that shares the account has \
            not confirmed, and 1 if --dry-run finds a difference.

            Example:
              conclave apply --export --name production > access.yaml
              conclave apply access.yaml
            """)

    /// The output of `--format json`.
    private struct Report: Encodable {
        let changes: [ChangeSummary]
        /// The approvals that the changes bypass.
        let bypasses: [String]
        let drift: [String]
        /// Includes the other rights.
        let notes: [String]
        /// Nil if they were not checked.
        let otherRights: [String]?
        let serviceRoles: [String]
        /// Whether the cluster matched the file before the run, and nothing else gave access.
        let matches: Bool
        var warnings: [String]
        /// How many of the changes were made.
        var applied = 0
        var webhooks: [ApplyClient.NewWebhook] = []
    }

    private static let listedErrorsMax = 20

    @Argument(help: "The YAML file, or '-' for standard input.")
    var file: String?
    @Flag(
        help: """
            Also remove providers and receivers that have left the file, a grant's approval or second factor, and \
            snapshots that the new schedule does not keep.
            """)
    var prune = false
    @Flag(help: "With --dry-run: also exit with 1 if anything besides the file, functions and runners gives access.")
    var strict = false
    @Option(
        help: ArgumentHelp(
            "Directory with the files client-secret, for sign-in, and NAME.url, for each receiver.",
            valueName: "directory"))
    var secretsDir: String?
    @Flag(help: "Let the file change whom sign-in or a provider trusts. A new issuer receives the client secret.")
    var allowNewIssuer = false
    @Flag(help: "Skip the sections that need a node.")
    var onlyGrants = false
    @Option(help: "On a node with several accounts: the number of the one whose grants are meant.")
    var account: String?
    @Flag(help: "Print the present state as such a file.")
    var export = false
    @Option(
        help: "The name that an exported file declares. Required once a file has been applied. (default: a new one)")
    var name: String?
    @OptionGroup var confirmation: Confirmation<PlainConsent>
    @OptionGroup var options: AdminQueryOptions

    func validate() throws {
        guard export == (file == nil) else { throw ValidationError("Give either a file or --export.") }
        guard export || name == nil else { throw ValidationError("--name is for --export; a file declares its own.") }
        if let name, !ManagedBy.isValid([name]) { throw ValidationError("--name \(ApplyFile.nameRule).") }
        guard !strict || confirmation.isDryRun && !export else {
            throw ValidationError("--strict is for a file with --dry-run.")
        }
        guard !export || !prune && options.format == .text else {
            throw ValidationError("--export prints YAML, and takes neither --prune nor --format json.")
        }
        guard !export || secretsDir == nil else {
            throw ValidationError("--export writes no secrets; leave out --secrets-dir.")
        }
    }

    func run() async throws {
        let hasDifferences: Bool
        do {
            guard let file else { return try await printExport() }
            hasDifferences = try await apply(file == "-" ? "/dev/stdin" : file)
        } catch {
            FileHandles.printError(error)
            throw ExitCode(2)
        }
        if hasDifferences, confirmation.isDryRun { throw ExitCode(1) }
    }

    private func printExport() async throws {
        let client = try ApplyClient(options.connect(), account: account)
        var file = ApplyFile(name: name ?? "access-\(Hex.encode(SecureRandom.bytes(4)))")
        let answer = try await client.ask(GrantQuery(name: file.name))
        var notes = answer.remarks.notes
        var namesInUse = Set(answer.managedBy ?? [])
        file.grants = answer.grants
        if client.isOnNode, !onlyGrants {
            let state = try client.nodeState()
            file.signIn = state.signIn
            file.providers = state.declarableProviders.map(\.item)
            file.schedule = state.schedule
            file.receivers = state.receivers.map(\.item)
            notes += state.notes
            namesInUse.formUnion(state.providers.flatMap(\.managedBy) + state.receivers.flatMap(\.managedBy))
        }
        // A second file with a name in use would end the first one's grants. A file that is exported again under a new
        // name could not end its own.
        guard name != nil || namesInUse.isEmpty else {
            throw CommandFailure(
                "nothing was exported, since files have been applied already; add --name with a new name for a further "
                    + "file, or with the name of the file that this one replaces: "
                    + namesInUse.sorted().joined(separator: ", ").asOneLine)
        }
        FileHandles.print(file.yaml)
        for note in notes { FileHandles.printToStandardError("Not exported: \(note.asOneLine)") }
    }

    /// - Returns: Whether the cluster differed from the file. With `--strict`, other rights count as a difference.
    private func apply(_ path: String) async throws -> Bool {
        let file = try ApplyFile(TextFile.read(path), path: path)
        guard !onlyGrants || file.grants != nil else {
            throw CommandFailure("'\(path)' has no 'grants', so --only-grants leaves nothing to do")
        }
        guard !strict || file.grants != nil else {
            throw CommandFailure("'\(path)' has no 'grants' for --strict to check; for none, write 'grants: []'")
        }
        let client = try ApplyClient(options.connect(), account: account)
        let secrets = try await FileSecrets(for: file, in: client.isOnNode && !onlyGrants ? secretsDir : nil)
        let plan = try await makePlan(file, at: path, secrets, client)
        let remarks = plan.remarks
        var report = Report(
            changes: plan.summaries, bypasses: plan.bypasses, drift: remarks.drift, notes: remarks.notes,
            otherRights: plan.otherRights,
            serviceRoles: plan.serviceRoles, matches: plan.matches, warnings: [])
        // The JSON is printed after a failure too, since it may hold a signing key that is shown only once.
        var regions = RegionConfirmation()
        var failures: [any Error] = []
        do {
            try await apply(plan, of: file, at: path, secrets, client, &report)
            if !confirmation.isDryRun {
                if plan.needsRegionConfirmation { regions = try await client.regionConfirmation() }
                printText(regions.text)
                failures = [plan.unappliedFailure, regions.failure].compactMap(\.self)
            }
        } catch { failures = [error] }
        if options.format == .json {
            try CommandReport(regions.adding(to: report), text: "").holdingCredential(if: !report.webhooks.isEmpty)
                .print(as: .json)
        }
        for failure in failures.dropLast() { FileHandles.printError(failure) }
        if let failure = failures.last { throw failure }
        return strict ? !plan.matches : plan.hasDifferences
    }

    private func apply(
        _ plan: Plan, of file: ApplyFile, at path: String, _ secrets: FileSecrets, _ client: ApplyClient,
        _ report: inout Report
    ) async throws {
        let remarks = plan.remarks
        printText(plan.text)
        warn(remarks.warnings + (confirmation.isDryRun ? remarks.blockers : []), &report)
        await client.warnOfUnmatchedPatterns(in: plan)
        guard !confirmation.isDryRun else { return }

        if !plan.steps.isEmpty {
            try Self.throwIfAny(remarks.blockers)
            if plan.changeCount > 0 { _ = try confirmation.confirm(typing: "apply", options.format) }
            // The prompt may have waited for hours.
            if !confirmation.hasConsentFlag, try await makePlan(file, at: path, secrets, client).steps != plan.steps {
                try Self.throwIfAny(["the cluster has changed since the plan was made; run the command again"])
            }
            try await perform(plan, secrets, client, &report)
        }
        for update in plan.updates { try client.record(update) }
    }

    private func makePlan(_ file: ApplyFile, at path: String, _ secrets: FileSecrets, _ client: ApplyClient)
        async throws -> Plan
    {
        // On a node, a file without such sections may have just dropped its sign-in.
        let node =
            (file.hasNodeSections || client.isOnNode) && !onlyGrants
            ? NodePlan(file, try client.nodeState(), secrets, prunes: prune, allowsNewIssuer: allowNewIssuer) : nil
        var grants: GrantPlan?
        if let declared = file.grants {
            grants = try await client.plan(
                declared, ofFile: file.name, dropsSafeguards: prune, after: node?.effectOnGrants ?? .init())
        } else if try await client.hasGrants(ofFile: file.name) {
            // Neither reading is safe: the file may be cut short, or its grants may be meant to end.
            try Self.throwIfAny([
                "'\(path)' has no 'grants', but the name '\(file.name)' manages some; put them back, write "
                    + "'grants: []' to remove them, or change 'name' if they are another file's"
            ])
        }
        let plan = Plan(node: node, grants: grants)
        try Self.throwIfAny(
            plan.remarks.problems.map { problem in
                let line = problem.grantIndex.flatMap {
                    file.grantLines.indices.contains($0) ? file.grantLines[$0] : nil
                }
                return "'\(path)'\(line.map { ", line \($0)" } ?? ""): \(problem.message)"
            })
        return plan
    }

    private func perform(_ plan: Plan, _ secrets: FileSecrets, _ client: ApplyClient, _ report: inout Report)
        async throws
    {
        for case .receiver(let change) in plan.steps
        where change.new?.item.kind == .webhook && !change.changesOnlyOwners {
            try FileHandles.makeOutputPrivate()
        }
        let progress = ProgressLine("Applying")
        defer { progress.end() }
        for step in plan.steps {
            progress.update("Applying", done: report.applied, of: plan.steps.count)
            do {
                if case .receiver(let change) = step, change.replacesItem, let update = plan.updateBeforeReplacement {
                    try client.record(update)
                }
                let outcome = try await client.perform(step, secrets)
                warn(outcome.warnings, &report)
                if let webhook = outcome.newWebhook {
                    report.webhooks.append(webhook)
                    let line = "The signing key of \(webhook.name), which is shown only once: \(webhook.signingKey)\n"
                    if options.format == .text { try FileHandles.printCredential(SecretBytes(utf8: line)) }
                }
                if let failure = outcome.failure { throw failure }
            } catch {
                throw CommandFailure(
                    "\(step.summary.item.asOneLine): \(error)\nStopped after \(report.applied) of "
                        + "\(plan.steps.count) changes. Run the command again to continue.")
            }
            report.applied += 1
        }
        progress.end()
        if plan.remarks.unappliedCount == 0 {
            printText("Applied.\n")
        } else if plan.changeCount > 0 {
            printText("Applied only in part.\n")
        }
        for case .signIn(let change) in plan.steps {
            guard let url = change.item?.settings.redirectURL else { continue }
            printText("Register the redirect URL \(url) at the provider, and run: conclave sign-in check\n")
        }
    }

    private func printText(_ text: String) { if options.format == .text { FileHandles.print(text) } }

    private func warn(_ warnings: [String], _ report: inout Report) {
        report.warnings += warnings
        for warning in warnings { FileHandles.warn(warning.asOneLine) }
    }

    private static func throwIfAny(_ errors: [String]) throws {
        guard !errors.isEmpty else { return }
        var seen: Set<String> = []
        let lines = errors.filter { seen.insert($0).inserted }.map(\.asOneLine)
        let rest = lines.count > listedErrorsMax ? ["and \(lines.count - listedErrorsMax) more"] : []
        throw CommandFailure((lines.prefix(listedErrorsMax) + rest).joined(separator: "\n") + "\nNothing was changed.")
    }
}
