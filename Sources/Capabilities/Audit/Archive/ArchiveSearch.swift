internal import AuditRecords
internal import AuditTrail
internal import CommandLine

/// Searches an archive one day at a time, skipping the days outside the query's period.
struct ArchiveSearch {
    private let archive: AuditArchive
    private let query: AuditQuery
    /// The days of the period that have a folder, oldest first.
    private let days: [Int64]
    private var scannedDays = Set<Int64>()
    private var coverage: [ArchiveNode: ArchiveCoverage] = [:]
    private var unrecognizedNames: [String] = []
    private var sessionGaps = TrailGaps()

    init(_ archive: AuditArchive, _ query: AuditQuery) {
        self.archive = archive
        self.query = query
        days = archive.foldersByDay.keys.sorted().filter {
            query.since < ($0 + 1) * ArchiveFolder.millisecondsPerDay
                && $0 * ArchiveFolder.millisecondsPerDay <= query.until
        }
    }

    /// A search for access keys first reads the archive for their sessions.
    init(_ archive: AuditArchive, for search: SearchAuditRecords) async throws {
        let query = try search.makeQuery(knownActions: [])
        guard !search.searchedKeys.isEmpty else {
            self.init(archive, query)
            return
        }
        var sessions = KeySessions(of: search.searchedKeys, during: query, viewerAccount: nil)
        var lacksRecords = false
        repeat {
            var reader = ArchiveSearch(archive, sessions.query)
            // An archive may have several clusters, so no record ends the search.
            try await reader.forEachRecord { sessions.add($0.entry.record) }
            if try await !reader.gaps().sentences.isEmpty { lacksRecords = true }
        } while sessions.turnToEarlierRecords()
        var gaps = TrailGaps()
        let sessionKeys = sessions.sessionKeys(lackingRecords: lacksRecords, addingTo: &gaps)
        self.init(archive, try search.makeQuery(knownActions: [], sessionKeys: sessionKeys))
        sessionGaps = gaps
    }

    /// Visits all matching records, oldest first.
    mutating func forEachRecord(_ visit: (ArchivedRecord) -> Void) async throws {
        for day in days { try await scan(day, visit) }
    }

    /// Returns up to `count` matching records, newest first. Reads whole days, because object names have no time, and
    /// numbers do not order the records of different clusters.
    mutating func newestRecords(_ count: Int) async throws -> [FoundRecord] {
        let progress = ProgressLine("Searching the archive")
        defer { progress.end() }
        var newest = [ArchivedRecord]()
        func trim() {
            newest.sort { ($0.time, $0.node, $0.number) > ($1.time, $1.node, $1.number) }
            newest.removeLast(max(newest.count - count, 0))
        }
        for (index, day) in days.reversed().enumerated() where newest.count < count {
            progress.update("Searching the archive, day", done: index + 1, of: days.count)
            try await scan(day) { record in
                newest.append(record)
                if newest.count > count + count / 2 { trim() }
            }
        }
        trim()
        let showsRegion = archive.regionCount > 1
        return newest.map { record in
            var found = FoundRecord(CloudTrailEvent(record.entry, region: record.node.region), json: record.line)
            if showsRegion { found.place = found.place.map { "\(record.node.region)/\($0)" } }
            return found
        }
    }

    private mutating func scan(_ day: Int64, _ visit: (ArchivedRecord) -> Void) async throws {
        scannedDays.insert(day)
        unrecognizedNames += try await archive.scan(day: day, updating: &coverage) { [query] in
            if $0.matches(query) { visit($0) }
        }
    }

    /// Returns the gaps before the archive's first records, if the search has gone back that far. A lifecycle rule
    /// has deleted those records, or their node had before it got the archive.
    private mutating func gapsAtStart() async throws -> TrailGaps {
        var gaps = TrailGaps()
        guard let firstDay = archive.foldersByDay.keys.min(), scannedDays.isSuperset(of: days),
            query.since < (firstDay + 1) * ArchiveFolder.millisecondsPerDay
        else { return gaps }
        if days.isEmpty { try await scan(firstDay) { _ in } }
        var reach = TrailReach()
        for (node, nodeCoverage) in coverage.sorted(by: { $0.key < $1.key }) {
            guard let oldest = nodeCoverage.assemble().trails.first, oldest.first > 1 else { continue }
            reach.gaps.append(TrailReach.Gap(node: node.id, end: oldest.firstTime, cause: .notArchived))
        }
        gaps.add(reach, for: query)
        return gaps
    }

    /// Returns what the scanned days lack.
    private mutating func gaps() async throws -> TrailGaps {
        var gaps = try await gapsAtStart()
        if coverage.values.contains(where: { $0.assemble().findings.contains { $0.kind == .missing } }) {
            // A record has the time at which its call began, so around midnight the numbers alternate between days.
            for day in Set(scannedDays.flatMap { [$0 - 1, $0 + 1] }).subtracting(scannedDays) {
                for object in try await archive.list(day: day).objects {
                    coverage[object.node]?.excludeFromGaps(object)
                }
            }
        }
        var sentences = unrecognizedNames.map { "Skipped \($0): no node writes such a name." }
        for (node, nodeCoverage) in coverage.sorted(by: { $0.key < $1.key }) {
            // A period may begin in the middle of any trail, so only `verify` can tell that trails conflict.
            sentences += nodeCoverage.assemble().findings.filter { $0.kind != .conflicting }.map {
                "Records of node \(node.id) in \(node.region) may be missing or altered. \($0.text)"
            }
        }
        gaps.interruptions = sentences
        return gaps
    }

    /// Prints what the scanned days lack to standard error.
    ///
    /// - Throws: Exit status 2 if records may have been left out.
    mutating func throwIfIncomplete() async throws {
        let gaps = [sessionGaps, try await gaps()]
        for sentence in gaps.flatMap(\.sentences) { FileHandles.printToStandardError(sentence.asOneLine) }
        if gaps.contains(where: \.hasMissingRecords) { throw AuditClient.incompleteExitCode }
    }
}
