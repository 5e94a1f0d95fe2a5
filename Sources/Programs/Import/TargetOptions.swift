internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import SecretReader

extension ImportCommands {
    /// The options for the destination cluster and for how to write to it.
    struct TargetOptions: ParsableArguments {
        @Flag(help: "Show what would happen, and write nothing.")
        var dryRun = false

        @Flag(help: "Write a new version where the cluster has another value.")
        var overwrite = false

        @OptionGroup var login: NewLoginOption

        @Option(help: "Output: text or json.")
        var format = OutputFormat.text

        @OptionGroup(title: "The cluster, and who writes to it") var identity: IdentityOptions

        /// Imports a file. Nothing is written while a line is refused or in doubt, unless the user gave `--force`.
        func importAll(
            _ file: FileContent, isForced: Bool, runAdvice: RunAdvice? = nil, warnings: [String] = []
        ) async throws {
            let client = try makeClusterClient()
            if !isForced { try await refuseIfDoubtful(file, in: client) }
            try await importAll(
                FileImportSource(file.items), into: client, removalNeedsForce: !file.isFromStore,
                runAdvice: runAdvice, warnings: warnings)
        }

        func importAll(_ source: some ImportSource, dropsProtection: Bool = false) async throws {
            try await importAll(
                source, into: try makeClusterClient(), dropsProtection: dropsProtection, runAdvice: nil, warnings: [])
        }

        func importAll(parameters source: ParameterSource, dropsProtection: Bool) async throws {
            let client = try makeClusterClient()
            var importer = ParameterImporter(
                cluster: client, isDryRun: dryRun, overwrites: overwrite, dropsProtection: dropsProtection)
            var source = source
            try await runAndReport(to: client, isParameterImport: true) {
                guard let item = try await source.next() else { return nil }
                return try await importer.importItem(item.parameter, named: item.name)
            }
        }

        /// Names all doubts and refused lines at once, since `--force` waives them all.
        private func refuseIfDoubtful(_ file: FileContent, in client: APIClient) async throws {
            var doubts = file.doubts
            var importer = SecretImporter(into: client, isDryRun: true, overwrites: true)
            var foreseen: [String: InvalidValue] = [:]
            // A single secret cannot be imported in part.
            if !file.isFromStore, file.items.count > 1 {
                for item in file.items { foreseen[item.name] = try await importer.foreseenRefusal(of: item) }
            }
            if overwrite, !file.isFromStore {
                for item in file.items {
                    for member in try await importer.membersRemoved(by: item) {
                        doubts.add(
                            "is not in the file, so --overwrite would remove it; add it to the file",
                            at: item.name + "#" + member)
                    }
                }
            }
            guard file.hasRefusedLines || !foreseen.isEmpty else { return try doubts.refuse(unlessForced: false) }
            var report = ImportReport(dryRun: dryRun)
            report.entries = file.items.compactMap { item in
                (item.refusal ?? foreseen[item.name]).map {
                    ImportReport.Entry(name: item.name, result: .refused, reason: $0.reason)
                }
            }
            let advice = report.entries.count < file.items.count ? ", or add --force to import only the others" : ""
            var failure = CommandFailure("nothing was stored; correct the refused lines" + advice)
            do { try doubts.refuse(unlessForced: false) } catch { failure = error }
            try await show(report, of: client, failure: failure)
        }

        private func importAll(
            _ source: some ImportSource, into client: APIClient, removalNeedsForce: Bool = false,
            dropsProtection: Bool = false, runAdvice: RunAdvice?, warnings: [String]
        ) async throws {
            var importer = SecretImporter(into: client, isDryRun: dryRun, overwrites: overwrite)
            importer.removalNeedsForce = removalNeedsForce
            importer.dropsProtection = dropsProtection
            var source = source
            source.setDestination(for: importer.cluster)
            try await runAndReport(to: client, isParameterImport: false, runAdvice: runAdvice, warnings: warnings) {
                guard let item = try await source.next() else { return nil }
                return try await importer.importItem(item)
            }
        }

        private func makeClusterClient() throws -> APIClient {
            var client = try APIClient(try identity.settingsSource(), retryPolicy: .bulk)
            client.preparesWrites = true
            client.loginRule = login.rule
            return client
        }

        /// - Parameter importNext: Imports one item; returns nil when none is left.
        private func runAndReport(
            to client: APIClient, isParameterImport: Bool, runAdvice: RunAdvice? = nil, warnings: [String] = [],
            _ importNext: () async throws -> ImportReport.Entry?
        ) async throws {
            var report = ImportReport(dryRun: dryRun, isOfParameters: isParameterImport)
            do {
                let progressLabel = dryRun ? "Comparing" : "Importing"
                let progress = ProgressLine(progressLabel)
                defer { progress.end() }
                while let entry = try await importNext() {
                    report.entries.append(entry)
                    progress.update("\(progressLabel): \(report.entries.count) done")
                }
            } catch {
                if !report.entries.isEmpty { try await show(report, of: client) }
                throw error
            }
            let hasRefusals = report.entries.contains { $0.result == .refused }
            let isDifferent = report.entries.contains { $0.result == .different }
            if report.entries.contains(where: { $0.result != .refused }) { report.runAdvice = runAdvice }
            report.runAdvice?.storedValuesDiffer = isDifferent
            report.runAdvice?.canOverwrite = report.entries.contains {
                $0.result == .different && !$0.isKeptForRotation
            }
            report.runAdvice?.overwriteNeedsForce = report.entries.contains(where: \.overwriteNeedsForce)
            report.runAdvice?.keepsRotatingSecrets = report.entries.contains(where: \.isKeptForRotation)
            report.runAdvice?.hasRefusals = hasRefusals
            try await show(report, of: client, warnings: warnings)
            if let project = report.runAdvice?.project, project.isChanged {
                if !dryRun { try project.write() }
                FileHandles.printToStandardError(
                    "\(dryRun ? "Would add" : "Added") the environment \(project.environment) to \(ProjectFile.name).")
            }
            if format != .json, let advice = report.runAdvice { FileHandles.printToStandardError(advice.text) }
            if !report.isInSync { throw ExitCode.failure }
        }

        private func show(
            _ report: ImportReport, of client: APIClient, warnings: [String] = [], failure: CommandFailure? = nil
        ) async throws(CommandFailure) {
            let denials = format == .text ? await report.denialText(source: client, target: client) : ""
            try CommandReport(
                report, verbatim: ColouredText(report.lines + denials + report.summary), warnings: warnings,
                failure: failure
            ).print(as: format)
        }
    }
}
