internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import HTTPClient

/// Reads one node's objects of one day in the order of their numbers, and drops duplicate records. A record's time
/// selects its folder, so all its duplicates are among these objects. Holds one decoded object at a time.
struct ArchiveNodeReader {
    private struct RecordKey: Hashable {
        let number: UInt64
        let eventID: AuditID
    }

    /// The errors that concern a single object: it has just expired, is in cold storage, or has other permissions.
    private static let objectErrorCodes = ["NoSuchKey", "InvalidObjectState", "AccessDenied"]

    let node: ArchiveNode
    private(set) var coverage = ArchiveCoverage()
    private let archive: AuditArchive
    private let objects: [ArchiveObject]
    private var nextIndex = 0
    /// The downloads of the objects from `nextIndex` on.
    private var downloads: [Task<[UInt8], any Error>] = []
    private var records: ArraySlice<ArchivedRecord> = []
    /// The records that a later object may repeat: a hash of each line, and the index of its object.
    private var seenRecords: [RecordKey: (lineHash: Int, objectIndex: Int)] = [:]

    init(_ node: ArchiveNode, objects: [ArchiveObject], in archive: AuditArchive) {
        self.node = node
        self.archive = archive
        self.objects = objects.sorted { $0.name < $1.name }
    }

    mutating func next() async throws -> ArchivedRecord? {
        while records.isEmpty, nextIndex < objects.count { try await readNextObject() }
        return records.popFirst()
    }

    private mutating func readNextObject() async throws {
        for index in nextIndex + downloads.count..<min(nextIndex + AuditArchive.prefetchCount, objects.count) {
            guard index == nextIndex || objects[index].byteCount <= AuditArchive.prefetchedObjectBytesMax else { break }
            downloads.append(
                Task { [archive, object = objects[index]] in try await archive.download(object, slot: index) })
        }
        let index = nextIndex
        let object = objects[index]
        nextIndex += 1
        do {
            let (decodedRecords, problem) = object.decode(try await downloads.removeFirst().value)
            if let problem { coverage.add(.damaged, problem, about: object) }
            records = removingDuplicates(from: decodedRecords, ofObjectAt: index)[...]
        } catch let failure as ClientFailure where Self.objectErrorCodes.contains(failure.code ?? "") {
            coverage.add(.unreadable, failure.description, about: object)
        }
    }

    private mutating func removingDuplicates(from decodedRecords: [ArchivedRecord], ofObjectAt index: Int)
        -> [ArchivedRecord]
    {
        let object = objects[index]
        let nextFirstNumber = index + 1 < objects.count ? objects[index + 1].numbers.lowerBound : .max
        var newRecords = [ArchivedRecord]()
        var conflict: String?
        for record in decodedRecords {
            let key = RecordKey(number: record.number, eventID: record.entry.head.link)
            if let seen = seenRecords[key] {
                guard seen.lineHash != record.line.hashValue else { continue }
                // Both versions are returned, since either may be the original.
                conflict =
                    conflict ?? "record \(record.number) differs from its copy in \(objects[seen.objectIndex].name)"
            } else {
                coverage.add(record, from: object)
                if record.number >= nextFirstNumber { seenRecords[key] = (record.line.hashValue, index) }
            }
            newRecords.append(record)
        }
        if let conflict { coverage.add(.damaged, conflict, about: object) }
        seenRecords = seenRecords.filter { $0.key.number >= nextFirstNumber }
        return newRecords
    }
}

extension AuditArchive {
    /// Visits the records of one day, merged by time. Each node's records keep their order.
    ///
    /// - Returns: The names in the day's folders that no node would write.
    func scan(
        day: Int64, updating coverage: inout [ArchiveNode: ArchiveCoverage], _ visit: (ArchivedRecord) -> Void
    ) async throws -> [String] {
        let (objects, unrecognizedNames) = try await list(day: day)
        let objectsByNode = Dictionary(grouping: objects, by: \.node).sorted { $0.key < $1.key }
        if objectsByNode.count > Self.mergedNodesMax {
            FileHandles.warn(
                "\(objectsByNode.count) nodes have records of one day. They are read \(Self.mergedNodesMax) at a "
                    + "time, so an export is sorted by time only within each group.")
        }
        for start in stride(from: 0, to: objectsByNode.count, by: Self.mergedNodesMax) {
            let readers = objectsByNode[start...].prefix(Self.mergedNodesMax).map {
                ArchiveNodeReader($0.key, objects: $0.value, in: self)
            }
            try await merge(readers, updating: &coverage, visit)
        }
        return unrecognizedNames
    }

    private func merge(
        _ newReaders: [ArchiveNodeReader], updating coverage: inout [ArchiveNode: ArchiveCoverage],
        _ visit: (ArchivedRecord) -> Void
    ) async throws {
        var readers = newReaders
        var heads = [ArchivedRecord?]()
        for index in readers.indices { heads.append(try await readers[index].next()) }
        while let (_, index) = heads.indices.compactMap({ index in heads[index].map { ($0.time, index) } }).min(by: <),
            let record = heads[index]
        {
            visit(record)
            heads[index] = try await readers[index].next()
        }
        for reader in readers { coverage[reader.node, default: ArchiveCoverage()].add(reader.coverage) }
    }
}
