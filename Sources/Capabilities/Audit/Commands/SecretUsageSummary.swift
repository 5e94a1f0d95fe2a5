internal import CommandLine

/// The reads of one secret or parameter, as `conclave secret usage` prints them.
struct SecretUsageSummary: Encodable {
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
    /// True if only the audit trail still knows the secret; otherwise nil.
    var deleted: Bool?
    /// The time of the last read. Only a date if the audit trail has no matching record and the value comes from the
    /// replicated state.
    let lastRead: String?
    /// True only if the replicated state shows no recent read either: it also knows of reads whose audit records were
    /// deleted. False if another region may have served a read, or a running program holds the value.
    let unused: Bool
    /// Sorted newest first.
    let readings: [Reading]
    let readers: [String]
    /// Readers that have not read the current version (AWSCURRENT). Empty for a parameter.
    let behind: [String]
    let holders: [SecretHolder]?
    let holderCount: Int?
    /// Whether another region may have served reads that are not counted.
    let hasRegionGap: Bool

    private enum CodingKeys: CodingKey {
        case arn, account, name, deleted, lastRead, unused, readings, readers, behind, holders, holderCount
    }

    /// Compares times as strings, which is safe because they all have the same format.
    init(
        _ secret: GetSecretUsage.Secret, _ readTotals: [GetSecretUsage.Reads], since: String, hasRegionGap: Bool = false
    ) {
        self.hasRegionGap = hasRegionGap
        arn = secret.arn
        account = secret.account
        name = secret.name
        holders = secret.holders
        holderCount = secret.holderCount
        readings = readTotals.sorted { ($0.lastRead, $0.reader, $0.version) > ($1.lastRead, $1.reader, $1.version) }.map
        {
            Reading(
                reader: $0.reader, version: $0.version, labels: secret.labels[$0.version] ?? [], reads: $0.count,
                lastRead: $0.lastRead)
        }
        lastRead = readings.first?.lastRead ?? secret.lastReadOn
        unused =
            !hasRegionGap && holders == nil && readTotals.isEmpty
            && secret.lastReadOn.map { $0 < since.prefix(10) } ?? true
        readers = Set(readings.map(\.reader)).sorted()
        let current = readings.filter { $0.labels.contains("AWSCURRENT") }.map(\.reader)
        behind = NameSelection(name).isForParameters ? [] : Set(readers).subtracting(current).sorted()
    }

    private var displayName: String { deleted == true ? "\(name) (deleted)" : name }

    /// The state does not know the last read of a parameter.
    private var lastReadText: String {
        lastRead ?? (hasRegionGap || NameSelection(name).isForParameters ? "unknown" : "never")
    }

    var cells: [String] {
        [
            account, displayName, "\(readings.reduce(0) { $0 + $1.reads })", "\(readers.count)", lastReadText,
            readings.first?.reader ?? "-",
        ]
    }

    /// One row for each reader, newest first.
    var readerRows: [[String]] {
        Dictionary(grouping: readings, by: \.reader).map { reader, readings in
            [account, displayName, reader, "\(readings.reduce(0) { $0 + $1.reads })", readings[0].lastRead]
        }.sorted { ($0[4], $0[2]) > ($1[4], $1[2]) }
    }

    static let csvHeaders = ["account", "name", "arn", "deleted", "reader", "version", "reads", "last_read"]

    /// One row for each reader and version, or a single one without a reader.
    var csvRows: [[String]] {
        let cells = readings.map { [$0.reader, $0.version, "\($0.reads)", $0.lastRead] }
        return (cells.isEmpty ? [["", "", "0", ""]] : cells).map { [account, name, arn, "\(deleted == true)"] + $0 }
    }

    /// Names the period at the end of the header, since scripts take every other line for a row. In a terminal that is
    /// too narrow for that, the period goes above the table.
    static func table(_ headers: [String], _ rows: [[String]], period: String) -> String {
        let table = TextTable.text(headers, rows)
        let header = table.prefix { $0 != "\n" }
        let headerWithPeriod = "\(header)  (\(period))"
        guard headerWithPeriod.count <= LineWrapping.outputWidth ?? .max else { return "Reads \(period):\n" + table }
        return headerWithPeriod + table[header.endIndex...]
    }

    /// - Parameter period: Completes "No read is on record".
    func text(period: String) -> String {
        guard let holders, let holderCount else { return readsText(period: period) }
        let rows = holders.map { [$0.host, $0.program, $0.caller, $0.version, "\($0.count)"] }
        let unlistedCount = holderCount - holders.reduce(0) { $0 + $1.count }
        return readsText(period: period) + "\nRunning programs hold it:\n"
            + TextTable.text(["HOST", "PROGRAM", "CALLER", "VERSION", "PROCESSES"], rows)
            + (unlistedCount > 0 ? "and \(unlistedCount) more\n" : "")
    }

    private func readsText(period: String) -> String {
        guard !readings.isEmpty else {
            return "\(arn)\nNo read is on record \(period). Last read: \(lastReadText).\n"
        }
        let rows = readings.map {
            [$0.reader, $0.version, $0.labels.joined(separator: ","), "\($0.reads)", $0.lastRead]
        }
        let table = Self.table(["READER", "VERSION", "LABELS", "READS", "LAST READ"], rows, period: period)
        guard deleted != true, !NameSelection(name).isForParameters else { return "\(arn)\n\(table)" }
        let readerList = readers.map {
            "  \($0)\(behind.contains($0) ? " (has not read the current version either)" : "")\n"
        }
        .joined()
        return
            "\(arn)\n\(table)\nAfter a rotation these must read it again:\n\(readerList)"
    }
}
