package import ArgumentParser
internal import AuditTrail
internal import CommandLine
internal import Operator

/// `conclave secret usage`
package struct SecretUsage: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "usage",
        abstract: "Show who has read which secrets, by the audit trail.",
        discussion: """
            With a secret: who has read which of its versions, and so who must read it again after a rotation.

            Example:
              conclave secret usage 'prod/payments/*' --days 7
            """)

    @OptionGroup var options: AdminQueryOptions

    @Argument(help: "The name or ARN of a secret, a folder, or a pattern: 'prod/payments/*'. (default: all)")
    var secret: String?

    @Option(help: "How many days to look back.")
    var days = "30"

    @Flag(help: "Only the secrets that nobody has read in that time.")
    var unused = false

    @Option(help: "Only the secrets that this person, user, role or access key has read. Can be repeated.")
    var principal: [String] = []

    package init() {}

    package func validate() throws {
        if unused, !principal.isEmpty { throw ValidationError("give either --unused or --principal") }
    }

    package func run() async throws {
        let days = try RawSetting(text: days, origin: "--days").parse(
            SettingParser.days(in: 1...GetSecretUsage.daysMax))
        var reader = try await TrailReader(try options.connect(), command: GetSecretUsage.command)
        var pattern = secret.map { NameSelection($0).patternText }
        var query = GetSecretUsage(
            secret: pattern, days: days, principal: principal.first, principals: principal.furtherValues)
        var secrets = [GetSecretUsage.Secret]()
        var since = ""
        // Read totals, keyed by secret ARN and then by [version, reader].
        var readTotals: [String: [[String]: GetSecretUsage.Reads]] = [:]
        repeat {
            let page = try await reader.run(query)
            reader.reportGaps(page.gaps)
            secrets += page.secrets
            for var reads in page.reads {
                let key = [reads.version, reads.reader]
                if let previousReads = readTotals[reads.secret]?[key] {
                    reads.count = previousReads.count + reads.count
                    reads.lastRead = max(previousReads.lastRead, reads.lastRead)
                }
                readTotals[reads.secret, default: [:]][key] = reads
            }
            since = page.since
            query.nextToken = page.nextToken
        } while query.nextToken != nil
        // A secret's name can end in a slash too, and takes precedence over the folder.
        if let secret, secret != pattern, secrets.contains(where: { $0.name == secret }) {
            RawSetting(text: secret, origin: "SECRET").warn("is a secret's name; for the folder, write '\(secret)*'")
            secrets.removeAll { $0.name != secret }
            pattern = secret
        }
        let allSummaries = secrets.map {
            SecretUsageSummary($0, Array((readTotals[$0.arn] ?? [:]).values), since: since)
        }
        let summaries = allSummaries.filter { principal.isEmpty ? !unused || $0.unused : !$0.readings.isEmpty }
            .sorted { $0.arn < $1.arn }
        if options.format == .json {
            FileHandles.print(JSONText.line(["secrets": summaries]))
        } else if pattern.map(TextPattern.hasWildcard) ?? true {
            FileHandles.print(
                TextTable.text(["ACCOUNT", "SECRET", "READS", "READERS", "LAST READ", "BY"], summaries.map(\.cells)))
        } else {
            FileHandles.print(summaries.map(\.text).joined(separator: "\n"))
        }
        try reader.throwIfIncomplete()
    }
}

private struct SecretUsageSummary: Encodable {
    struct Reading: Encodable {
        let reader: String
        let version: String
        let labels: [String]
        let reads: Int
        let lastRead: String
    }

    let arn: String
    let account: String
    let name: String
    /// The time of the last read. Only a date if the audit trail has no matching record and the value comes from the
    /// replicated state.
    let lastRead: String?
    /// True only if the replicated state shows no recent read either: it also knows of reads whose audit records were
    /// deleted.
    let unused: Bool
    /// Sorted newest first.
    let readings: [Reading]
    let readers: [String]
    /// Readers that have not read the current version (AWSCURRENT).
    let behind: [String]

    /// Compares times as strings, which is safe because they all have the same format.
    init(_ secret: GetSecretUsage.Secret, _ readTotals: [GetSecretUsage.Reads], since: String) {
        arn = secret.arn
        account = secret.account
        name = secret.name
        readings = readTotals.sorted { ($0.lastRead, $0.reader, $0.version) > ($1.lastRead, $1.reader, $1.version) }.map
        {
            Reading(
                reader: $0.reader, version: $0.version, labels: secret.labels[$0.version] ?? [], reads: $0.count,
                lastRead: $0.lastRead)
        }
        lastRead = readings.first?.lastRead ?? secret.lastReadOn
        unused = readTotals.isEmpty && secret.lastReadOn.map { $0 < since.prefix(10) } ?? true
        readers = Set(readings.map(\.reader)).sorted()
        behind = Set(readers).subtracting(readings.filter { $0.labels.contains("AWSCURRENT") }.map(\.reader)).sorted()
    }

    var cells: [String] {
        [
            account, name, "\(readings.reduce(0) { $0 + $1.reads })", "\(readers.count)", lastRead ?? "never",
            readings.first?.reader ?? "-",
        ]
    }

    var text: String {
        guard !readings.isEmpty else {
            return "\(arn)\nNo read is on record in that time. Last read: \(lastRead ?? "never").\n"
        }
        let rows = readings.map {
            [$0.reader, $0.version, $0.labels.joined(separator: ","), "\($0.reads)", $0.lastRead]
        }
        let readerList = readers.map {
            "  \($0)\(behind.contains($0) ? " (has not read the current version either)" : "")\n"
        }
        .joined()
        return
            "\(arn)\n\(TextTable.text(["READER", "VERSION", "LABELS", "READS", "LAST READ"], rows))\nAfter a rotation these must read it again:\n\(readerList)"
    }
}
