internal import ArgumentParser
internal import CommandLine
internal import Operator

/// `conclave audit ...`: who did what, on all nodes.
struct AuditCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Find out who did what, and check that nobody has changed the record of it.",
        discussion:
            "Each command asks all nodes. If a node does not answer, or records of the period are missing, the "
            + "command says so and exits with status 2. "
            + "With an s3:// address, search, export and verify read the archive there instead, and need no node.",
        subcommands: [
            Search.self, Tail.self, Export.self, Verify.self, Repair.self, Cost.self, Enable.self, Disable.self,
        ])

    struct Search: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "search", abstract: "Show the newest records that match.",
            discussion: """
                Example:
                  conclave audit search --secret 'prod/payments/*' --action GetSecretValue --since yesterday
                  conclave audit search s3://backups/conclave-audit --s3-credentials-file credentials --since 2h
                """)

        @OptionGroup var options: AdminQueryOptions
        @OptionGroup(title: AuditFilter.title) var filter: AuditFilter

        @Option(help: "The largest number of records to show.")
        var limit = "100"

        @OptionGroup var archiveOptions: ArchiveOptions

        func run() async throws {
            let search = try filter.makeSearch(.newest)
            let recordLimit = try RawSetting(text: limit, origin: "--limit").parse(
                SettingParser.number(in: 1...100_000))
            if let archive = try await archiveOptions.open(options) {
                var reader = try await ArchiveSearch(archive, for: search)
                show(try await reader.newestRecords(recordLimit + 1), limit: recordLimit)
                return try await reader.throwIfIncomplete()
            }
            var reader = try await TrailReader(try options.connect(), command: "search")
            show(try await reader.newestRecords(recordLimit + 1, of: search), limit: recordLimit)
            try reader.throwIfIncomplete()
        }

        private func show(_ matchingRecords: [FoundRecord], limit recordLimit: Int) {
            let records = matchingRecords.prefix(recordLimit).reversed()
            if options.format == .json {
                FileHandles.print(records.map { $0.cloudTrailEvent + "\n" }.joined())
                if records.isEmpty { filter.reportUnmatchedNames() }
            } else if records.isEmpty {
                FileHandles.print(filter.noMatchText + "\n")
            } else {
                FileHandles.print(TextTable.text(FoundRecord.columnHeaders, records.map(\.cells)))
            }
            if matchingRecords.count > recordLimit {
                FileHandles.printToStandardError(
                    "Older records match too; raise --limit, or use 'conclave audit export'.")
            }
        }
    }

    struct Tail: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "tail", abstract: "Show the last ten records that match, and new ones as they come.",
            discussion: "Example:\n  conclave audit tail --outcome denied")

        @OptionGroup var options: AdminQueryOptions
        @OptionGroup(title: AuditFilter.title) var filter: AuditFilter

        func run() async throws {
            var search = try filter.makeSearch(.follow)
            search.limit = SearchAuditRecords.limitMax
            var reader = try await TrailReader(try options.connect(), command: "tail")
            // Get the follow position first, so that no record is missed between the two searches.
            var page = try await reader.run(search)
            reader.reportGaps(page.gaps)
            let lastRecords = try await reader.newestRecords(10, of: search)
            if lastRecords.isEmpty { filter.reportUnmatchedNames() }
            lastRecords.reversed().forEach(show)
            let shownEventIDs = Set(lastRecords.map(\.eventId))
            while let token = page.nextToken {
                if page.records.count < 100 { try await Task.sleep(for: .milliseconds(500)) }
                search.nextToken = token
                page = try await reader.run(search)
                for record in page.records where !shownEventIDs.contains(record.eventId) { show(record) }
                reader.reportGaps(page.gaps)
            }
            throw AuditClient.incompleteExitCode
        }

        private func show(_ record: FoundRecord) {
            FileHandles.print(
                (options.format == .json ? record.cloudTrailEvent : record.cells.joined(separator: "  ").asOneLine)
                    + "\n")
        }
    }

    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "export",
            abstract: "Print all records that match, oldest first, each as a line of CloudTrail's JSON.",
            discussion: "Example:\n  conclave audit export --since yesterday --until today > audit.jsonl")

        @OptionGroup var options: AdminQueryOptions
        @OptionGroup(title: AuditFilter.title) var filter: AuditFilter
        @OptionGroup var archiveOptions: ArchiveOptions

        func run() async throws {
            var search = try filter.makeSearch(.oldest)
            var isEmpty = true
            if let archive = try await archiveOptions.open(options) {
                var reader = try await ArchiveSearch(archive, for: search)
                try await reader.forEachRecord {
                    isEmpty = false
                    FileHandles.print($0.line + "\n")
                }
                if isEmpty { filter.reportUnmatchedNames() }
                return try await reader.throwIfIncomplete()
            }
            search.limit = SearchAuditRecords.limitMax
            var reader = try await TrailReader(try options.connect(), command: "export")
            repeat {
                let page = try await reader.run(search)
                try page.gaps.requireKnownActions()
                FileHandles.print(page.records.map { $0.cloudTrailEvent + "\n" }.joined())
                reader.reportGaps(page.gaps)
                search.nextToken = page.nextToken
                isEmpty = isEmpty && page.records.isEmpty
            } while search.nextToken != nil
            if isEmpty { filter.reportUnmatchedNames() }
            try reader.throwIfIncomplete()
        }
    }
}
