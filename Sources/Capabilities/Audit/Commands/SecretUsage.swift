package import ArgumentParser
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Operator

/// `conclave secret usage`
package struct SecretUsage: AsyncParsableCommand {
    private struct Report: Encodable {
        /// The period is shown only for a review, so that other output stays the same between runs.
        var since: String?
        var until: String?
        /// Nil for a complete report that is no review.
        var isComplete: Bool?
        /// False if holders may be missing; otherwise nil.
        var holdersComplete: Bool?
        var secrets: [SecretUsageSummary] = []
    }

    package static let configuration = CommandConfiguration(
        commandName: "usage",
        abstract: "Show who has read which secrets and parameters, by the audit trail.",
        discussion: """
            With a secret: who has read which of its versions, and so who must read it again after a rotation, \
            and which running programs hold it.

            Example:
              conclave secret usage 'prod/payments/*' --days 7
              conclave secret usage prod/ ssm:/prod/ --readers --since 2026-01-01 --until 2026-04-01
            """)

    @OptionGroup var options: QueryTargetOptions

    @Option(help: "Output: text, json or csv.")
    var format = ReportFormat.text

    @Argument(
        help:
            "The name or ARN of a secret, a folder, or a pattern: 'prod/payments/*'. For parameters, begin with ssm:. (default: all secrets)"
    )
    var secret: [String] = []

    @Option(help: "How many days to look back. (default: 30)")
    var days: String?

    @OptionGroup var period: PeriodOptions

    @Flag(help: "List every reader of each secret, and not only the last.")
    var readers = false

    @Flag(help: "Only the secrets that nobody has read in that time, and that no running program holds.")
    var unused = false

    @Option(help: "Only the secrets that this person, user, role or access key has read. Can be repeated.")
    var principal: [String] = []

    package init() {}

    package func validate() throws {
        if unused, !principal.isEmpty { throw ValidationError("give either --unused or --principal") }
        if unused, readers { throw ValidationError("give either --unused or --readers") }
        if unused, period.until != nil { throw ValidationError("give either --unused or --until") }
        if days != nil, period.isGiven { throw ValidationError("give either --days, or --since and --until") }
    }

    /// Whether the question is about a period, and not about today's secrets. Deleted secrets then count.
    private var isReview: Bool { readers || period.isGiven || format == .csv }

    package func run() async throws {
        let days = try days.map {
            try RawSetting(text: $0, origin: "--days").parse(SettingParser.days(in: 1...GetSecretUsage.daysMax))
        }
        let bounds = period.isGiven ? try period.bounds() : nil
        var reader = try await TrailReader(try options.connect(), command: GetSecretUsage.command)
        var report = Report()
        var hasPattern = false
        for text in secret.isEmpty ? [nil] : secret.map(Optional.some) {
            let pattern = text.map { NameSelection($0).patternText }
            let query = GetSecretUsage(
                secret: pattern, days: days, principal: principal.first, principals: principal.furtherValues,
                since: bounds?.since, until: bounds?.until, includeDeleted: isReview ? true : nil)
            var found = try await summaries(of: query, &reader, &report)
            // A secret's name can end in a slash too, and takes precedence over the folder.
            if let text, text != pattern, found.contains(where: { $0.name == text }) {
                FileHandles.warn(
                    "'\(text.asOneLine)' (SECRET) is a secret's name; for the folder, write '\(text.asOneLine)*'.")
                found.removeAll { $0.name != text }
            } else if pattern.map(TextPattern.hasWildcard) ?? true {
                hasPattern = true
            }
            if let pattern, found.isEmpty, !reader.isIncomplete {
                throw CommandFailure(
                    "there is no \(ValueSelection(pattern).noun) '\(pattern)', and no read of one in that time")
            }
            report.secrets += found
        }
        if unused, report.secrets.contains(where: { $0.hasRegionGap && $0.readings.isEmpty }) {
            FileHandles.printToStandardError(
                "Names that another region may have served are not listed as unused. "
                    + "Run the command without --unused in each region, and compare their reads.")
        }
        var seenARNs: Set<String> = []
        report.secrets = report.secrets.filter {
            seenARNs.insert($0.arn).inserted
                && (principal.isEmpty && !readers ? !unused || $0.unused : !$0.readings.isEmpty)
        }.sorted { $0.arn < $1.arn }
        if isReview || reader.isIncomplete { report.isComplete = !reader.isIncomplete }
        if !isReview { report.since = nil }
        let periodText =
            report.since.map { PeriodOptions.text(since: $0, until: report.until) }
            ?? (days == 1 ? "in the last day" : "in the last \(days ?? 30) days")
        // The rows of a complete CSV file have no place for the period.
        if format == .csv { FileHandles.printToStandardError("Reads \(periodText).") }
        if report.holdersComplete == false, format == .text, unused || !hasPattern && !readers {
            FileHandles.printToStandardError(
                "Holders may be missing, since a node has just restarted or does not answer. Try again in a few minutes."
            )
        }
        let reasons = reader.isIncomplete ? reader.reportedSentences : []
        FileHandles.print(output(report, period: periodText, incompleteReasons: reasons, asOneTable: hasPattern))
        try reader.throwIfIncomplete()
    }

    /// Adds up the pages of a query, and notes its period in `report`.
    private func summaries(of query: GetSecretUsage, _ reader: inout TrailReader, _ report: inout Report) async throws
        -> [SecretUsageSummary]
    {
        // The state knows the last read of a secret even while the trail is off, but not that of a parameter.
        let needsRecords = isReview || !unused || ValueSelection(query.secret ?? "*").isForParameters
        var query = query
        var secrets = [GetSecretUsage.Secret]()
        // Read totals, keyed by secret ARN and then by [version, reader].
        var readTotals: [String: [[String]: GetSecretUsage.Reads]] = [:]
        var hasRegionGap = false
        repeat {
            var page = try await reader.run(query)
            if !needsRecords { page.gaps.interruptions = nil }
            reader.reportGaps(page.gaps)
            hasRegionGap = hasRegionGap || page.gaps.regions != nil
            secrets += page.secrets
            if page.holdersComplete == false { report.holdersComplete = false }
            for var reads in page.reads {
                let key = [reads.version, reads.reader]
                if let previousReads = readTotals[reads.secret]?[key] {
                    reads.count = previousReads.count + reads.count
                    reads.lastRead = max(previousReads.lastRead, reads.lastRead)
                }
                readTotals[reads.secret, default: [:]][key] = reads
            }
            report.since = page.since
            report.until = page.until
            query.nextToken = page.nextToken
        } while query.nextToken != nil
        let since = report.since ?? ""
        var summaries = secrets.map {
            SecretUsageSummary(
                $0, Array((readTotals.removeValue(forKey: $0.arn) ?? [:]).values), since: since,
                hasRegionGap: hasRegionGap)
        }
        for (arn, totals) in readTotals where isReview {
            let secret = GetSecretUsage.Secret(
                arn: arn, account: ARN(arn)?.account ?? "", name: ValueSelection.name(of: arn) ?? arn, lastReadOn: nil,
                labels: [:])
            var summary = SecretUsageSummary(secret, Array(totals.values), since: since)
            summary.deleted = true
            summaries.append(summary)
        }
        return summaries
    }

    private func output(_ report: Report, period: String, incompleteReasons: [String], asOneTable: Bool) -> String {
        switch format {
        case .json: JSONText.line(report)
        case .csv:
            CSVTable.report(
                SecretUsageSummary.csvHeaders, report.secrets.flatMap(\.csvRows), incompleteReasons: incompleteReasons)
        case .text where readers:
            SecretUsageSummary.table(
                ["ACCOUNT", "SECRET", "READER", "READS", "LAST READ"], report.secrets.flatMap(\.readerRows),
                period: period)
        case .text where asOneTable:
            SecretUsageSummary.table(
                ["ACCOUNT", "SECRET", "READS", "READERS", "LAST READ", "BY"], report.secrets.map(\.cells),
                period: period)
        case .text: report.secrets.map { $0.text(period: period) }.joined(separator: "\n")
        }
    }
}
