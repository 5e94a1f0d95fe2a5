internal import AuditRecords
internal import AuditTrail

/// Identifies a node in an archive. Clusters in the same region have the same node numbers.
struct ArchiveNode: Hashable, Comparable {
    let region: String
    let id: UInt64

    static func < (left: Self, right: Self) -> Bool { (left.region, left.id) < (right.region, right.id) }
}

/// The folder `REGION/YYYY/MM/DD/`, which holds the records whose time is on that day.
struct ArchiveFolder {
    static let millisecondsPerDay: Int64 = 86_400_000

    let path: String
    let region: String
    /// In days since 1970.
    let day: Int64
}

/// An object that ``ArchiveSink`` has written, as described by its name.
struct ArchiveObject {
    /// Limits an object, both compressed and uncompressed. A node puts about 5 MiB of stored records into one.
    static let byteCountMax = 64 << 20

    /// Relative to the archive's prefix.
    let name: String
    let node: ArchiveNode
    let numbers: ClosedRange<UInt64>
    let byteCount: Int
    private let day: Int64
    private let lastEventIDPrefix: String

    /// Returns nil unless the name is `node-N-FIRST-LAST-HASH[-retry-NUMBER].jsonl.gz` in that folder.
    init?(name: String, byteCount: Int, in folder: ArchiveFolder) {
        let suffix = ".jsonl.gz"
        let parts = name.utf8.dropFirst(folder.path.utf8.count).dropLast(suffix.count)
            .split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        guard name.hasSuffix(suffix), parts.count == 5 || parts.count == 7 && parts[5] == "retry", parts[0] == "node",
            let id = UInt64(parts[1]), parts[2].count == 16, parts[3].count == 16, parts[4].count == 8,
            let first = UInt64(parts[2]), let last = UInt64(parts[3]), 1 <= first, first <= last
        else { return nil }
        self.name = name
        self.byteCount = byteCount
        node = ArchiveNode(region: folder.region, id: id)
        numbers = first...last
        day = folder.day
        lastEventIDPrefix = parts[4]
    }

    /// Decodes the object's content, and checks it against the name.
    ///
    /// - Returns: The records that belong in this object, and the first problem found.
    func decode(_ compressed: [UInt8]) -> (records: [ArchivedRecord], problem: String?) {
        guard let content = Gzip.decompress(compressed, byteCountMax: Self.byteCountMax) else {
            return ([], "it is cut off, altered, or not gzip")
        }
        var records = [ArchivedRecord]()
        var problem: String?
        var remainingBytes = content[...]
        var lineNumber = 0
        while !remainingBytes.isEmpty {
            let line = remainingBytes.prefix { $0 != UInt8(ascii: "\n") }
            remainingBytes = remainingBytes.dropFirst(line.count + 1)
            lineNumber += 1
            guard let record = ArchivedRecord(line: line) else {
                problem = problem ?? "line \(lineNumber) is not an audit record"
                continue
            }
            if let mismatch = mismatch(of: record, after: records.last) {
                problem = problem ?? "line \(lineNumber) \(mismatch)"
            } else {
                records.append(record)
            }
        }
        guard records.first?.number == numbers.lowerBound, let last = records.last, last.number == numbers.upperBound
        else { return (records, problem ?? "it lacks the first or the last record that its name gives") }
        guard last.entry.head.link.description.hasPrefix(lastEventIDPrefix) else {
            return (records, problem ?? "its last record does not have the hash that its name gives")
        }
        return (records, problem)
    }

    private func mismatch(of record: ArchivedRecord, after previous: ArchivedRecord?) -> String? {
        if record.node != node { return "is a record of another node or region" }
        if record.time / ArchiveFolder.millisecondsPerDay != day { return "is a record of another day" }
        if !numbers.contains(record.number) { return "has a number outside the range in the object's name" }
        return record.number <= previous?.number ?? 0 ? "is out of order" : nil
    }
}
