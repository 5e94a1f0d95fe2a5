internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import Import
internal import JSON
internal import SecretReader

struct SecretCopy: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "copy", abstract: "Copy a secret, a member or a folder, also to another cluster.",
        discussion: """
            Creates what is missing, with its current value and description. Existing values change only with \
            --overwrite, and a login or other value that rotates only with --new-login too. After an interruption, run the same command again.

            A new secret gets the Deny statements and the KMS key of its source, if you may set them. A secret is refused \
            if somebody would gain access because a Deny, an approval or a key stops applying. Policies and keys cannot \
            be copied to another cluster, so a secret that has one is refused until its target has a key of its own and the same Deny statements.

            Values keep every byte. Nothing is written if a copy looks like a mistake, such as plain text in place of a \
            JSON object.

            The exit status is 0 if TO has all that FROM has, 1 if different values were kept, and 2 after an error or \
            a refusal.

            Example:
              conclave secret copy staging/shop/ prod/shop/ --dry-run
            """)

    @Argument(help: "A folder, which ends with a slash, a secret, or NAME#member.", completion: .secretName)
    var from: String

    @Argument(help: "Where to copy it. A member keeps its name unless you give another.", completion: .secretName)
    var to: String

    @Flag(help: "Replace values that differ.")
    var overwrite = false

    @Flag(help: "Copy JSON secrets member by member, and keep the members that only TO has.")
    var merge = false

    @Flag(help: "Copy even what looks like a mistake, or comes from a cluster that another has replaced.")
    var force = false

    @Flag(help: "Copy a value even if it loses a Deny, an approval, its resource policy or its KMS key.")
    var dropProtection = false

    @Flag(help: "Show what would happen, and write nothing.")
    var dryRun = false

    @OptionGroup var login: NewLoginOption
    @OptionGroup var options: TwoClusterOptions

    func run() async throws {
        try await withDiffExitStatus {
            let from: SecretLocation
            var to: SecretLocation
            (from, to) = try options.locations(from: self.from, to: self.to, overwrites: overwrite)
            to.client.preparesWrites = true
            to.client.loginRule = login.rule
            guard to.reference.source.stage == nil, to.reference.source.versionID == nil else {
                throw CommandFailure("TO cannot name a version, since a copy becomes the current one")
            }
            let progress = ProgressLine("Listing")
            defer { progress.end() }
            let jobs = from.isFolder ? try await folderJobs(from, to) : [try await singleJob(from, to)]
            let route = try await route(of: jobs.lazy.map(\.source).first { !$0.arn.isEmpty }, from, to)
            if from.isFolder, route == .oneIdentity, let job = jobs.first(where: { $0.target.hasPrefix(from.id) }) {
                throw CommandFailure(
                    "the copy \(job.target) would be inside its source \(from.id); choose another folder")
            }
            var copier = SecretCopier(
                from: from, to: to,
                protections: CopyProtections(of: jobs, from: from.client, to: to.client, route: route),
                overwrites: overwrite, merges: merge, dropsProtection: dropProtection, isDryRun: dryRun)
            if !force { try await findDoubts(about: jobs, from, to, copier, progress).refuse(unlessForced: false) }
            var report = ImportReport(dryRun: dryRun)
            Interruption.startDeferring()
            for (index, job) in jobs.enumerated() {
                progress.update(dryRun ? "Comparing" : "Copying", done: index, of: jobs.count)
                let entries: [ImportReport.Entry]
                do {
                    guard !Interruption.isRequested else { throw CommandFailure("interrupted") }
                    entries = try await copier.copy(job)
                } catch {
                    let failure = CommandFailure(
                        "\(error)\n\(index) of \(jobs.count) secrets are done. "
                            + "Run the command again to go on with \(job.target).")
                    if !report.entries.isEmpty { try await show(report, from, to) }
                    throw failure
                }
                report.entries += entries
                // Print at once, so that even a killed command has said what it did.
                if options.common.format == .text {
                    FileHandles.print(entries.map { report.line(for: $0, skippedPrefix: "without ") }.joined())
                }
            }
            try await show(report, from, to)
            let results = Set(report.entries.map(\.result))
            return results.contains(.refused) ? 2 : results.contains(.different) ? 1 : 0
        }
    }

    private func findDoubts(
        about jobs: [SecretCopier.Job], _ from: SecretLocation, _ to: SecretLocation, _ copier: SecretCopier,
        _ progress: ProgressLine
    ) async throws -> Doubts {
        var doubts = Doubts()
        // The project file describes the usual connection, and a name that is kept was not mistyped.
        if !to.isFolder, to.profile == nil, to.id != from.id, let cause = ProjectNameCheck.doubt(about: to.reference) {
            doubts.add(cause, at: to.label)
        }
        for (index, job) in jobs.enumerated() {
            progress.update("Checking", done: index, of: jobs.count)
            try await copier.addDoubts(about: job, to: &doubts)
            // A single secret cannot be copied in part.
            if jobs.count > 1, try await copier.isTargetDeleted(job) {
                doubts.add(
                    "is scheduled for deletion; 'conclave secret restore' brings it back, and --force copies only "
                        + "the others", at: job.label)
            }
        }
        if options.isSourceOutdated {
            doubts.add(
                "another cluster has replaced this one, so its values may be outdated; copy from the cluster that is "
                    + "in use, unless you are rescuing the last writes", at: from.label)
        }
        return doubts
    }

    private func show(_ report: ImportReport, _ from: SecretLocation, _ to: SecretLocation) async throws {
        let format = options.common.format
        let denials = format == .text ? await report.denialText(source: from.client, target: to.client) : ""
        var warnings = options.warnings
        if options.isSourceOutdated, report.entries.contains(where: { $0.result == .different }) {
            warnings.append(
                "--overwrite takes nothing from a replaced cluster. Copy each different secret to another "
                    + "name, check it, and then copy that over the original, within TO's cluster.")
        }
        try CommandReport(report, text: denials + report.summary, warnings: warnings).print(as: format)
    }

    private func singleJob(_ from: SecretLocation, _ to: SecretLocation) async throws -> SecretCopier.Job {
        let version = try await from.readExisting()
        let member = from.reference.member
        if let member { _ = try version.json(at: member) }
        var secret = SingleSecretClient(id: from.id, client: from.client)
        let description = try await secret.send("DescribeSecret")
        var job = SecretCopier.Job(
            source: SecretMetadata(
                (description.status == 200 ? description.json : nil)
                    ?? .object([
                        JSONMember(name: "ARN", value: .string(version.arn)),
                        JSONMember(name: "Name", value: .string(version.name)),
                    ])),
            sourceVersion: version, target: to.id)
        if to.isFolder {
            job.target += member ?? String(version.name.split(separator: "/").last ?? "")
        } else {
            job.targetMember = to.reference.member ?? member
        }
        return job
    }

    private func folderJobs(_ from: SecretLocation, _ to: SecretLocation) async throws -> [SecretCopier.Job] {
        guard to.isFolder else {
            throw CommandFailure("FROM is a folder, so TO must be one too, like \(to.id)/")
        }
        let jobs = try await from.list().sorted { $0.key < $1.key }.enumerated().map {
            SecretCopier.Job(index: $0, source: $1.value, sourceName: $1.key, target: to.id + $1.key)
        }
        guard !jobs.isEmpty else { throw await from.emptyFolderError() }
        return jobs
    }

    /// Two profiles may lead to the same account. Whatever cannot be found out counts as the same.
    private func route(of secret: SecretMetadata?, _ from: SecretLocation, _ to: SecretLocation) async throws
        -> CopyProtections.Route
    {
        guard options.fromProfile != options.toProfile else { return .oneIdentity }
        // A successor has the same ARNs.
        guard !options.isSourceOutdated else { return .separate }
        if let secret, try await !to.client.lacksPermission("secretsmanager:DescribeSecret", on: secret.name) {
            // An ARN ends with random characters, so it shows whether both sides have the same secret.
            let answer = try await to.client.call("DescribeSecret") { $0.member("SecretId", secret.name) }
            if answer.json?["ARN"]?.text == secret.arn {
                let isUnreadable = try await to.client.lacksPermission("secretsmanager:GetSecretValue", on: secret.arn)
                return isUnreadable ? .twoIdentities : .oneIdentity
            }
            // Clusters of different regions may still share the account.
            let isAnswered = answer.status == 200 || answer.code == SingleSecretClient.notFoundCode
            if isAnswered, from.client.settings.region == to.client.settings.region { return .separate }
        }
        var source = secret.flatMap { ARN($0.arn) }
        if source == nil { source = try? await from.client.callerARN(as: ARN.self) }
        guard let source, let target = try? await to.client.callerARN(as: ARN.self) else { return .twoIdentities }
        return source.account == target.account ? .twoIdentities : .separate
    }
}
