internal import AuditRecords
package import AuditTrail
internal import Encodings
package import Operator
package import State

/// Reads the audit records of all nodes from within a node, for another capability.
package struct TrailScanner {
    /// Where a scan resumes: the next record number of each trail.
    package typealias Positions = [UInt64: UInt64]

    private static let pageRecordCountMax = 20_000
    private static let pageTimeLimit = Swift.Duration.seconds(5)

    private let viewer: Viewer
    private var client: AuditClient
    /// What was missing in the scans so far.
    package private(set) var gaps = TrailGaps()

    package init(on node: NodeContext, for viewer: Viewer, isLaterPage: Bool = false) async throws {
        self.viewer = viewer
        client = try await AuditClient(inProcess: node, isLaterPage: isLaterPage)
    }

    init(_ client: AuditClient, for viewer: Viewer) {
        self.viewer = viewer
        self.client = client
    }

    /// Visits one page of matching records, oldest first. The caller must hide what the viewer may not see. The last
    /// page adds the gaps in the query's period to ``gaps``.
    ///
    /// - Parameter visit: Returns false to end the page.
    /// - Returns: The start of the next page; nil at the end.
    package mutating func scanPage(_ query: AuditQuery, from positions: Positions?, _ visit: (AuditEntry) -> Bool)
        async throws -> Positions?
    {
        let next = try await readPage(query, from: positions, visit)
        if next == nil { gaps.add(await reach(), for: query) }
        return next
    }

    mutating func readPage(_ query: AuditQuery, from positions: Positions?, _ visit: (AuditEntry) -> Bool)
        async throws -> Positions?
    {
        client.trailKeys = positions?.keys.sorted() ?? client.overview.searched
        var search = try ClusterSearch(query, in: client, from: positions ?? [:], pageSize: SearchAuditRecords.limitMax)
        let deadline = ContinuousClock.now + Self.pageTimeLimit
        for _ in 0..<Self.pageRecordCountMax {
            guard let entry = await search.next(before: deadline), visit(entry) else { break }
        }
        gaps.add(search, for: viewer)
        return search.isAtEnd ? nil : search.positions
    }

    package mutating func scanAll(_ query: AuditQuery, _ visit: (AuditEntry) -> Void) async throws {
        try await scanRemainingRecords(query, visit)
        gaps.add(await reach(), for: query)
    }

    /// Like ``scanAll(_:_:)``, for a caller that handles the trail's ``reach()`` itself.
    package mutating func scanRemainingRecords(_ query: AuditQuery, _ visit: (AuditEntry) -> Void) async throws {
        try await scan(query) {
            visit($0)
            return true
        }
    }

    /// Visits the matching records, oldest first, until `visit` returns false.
    package mutating func scan(_ query: AuditQuery, while visit: (AuditEntry) -> Bool) async throws {
        var positions: Positions?
        var continues = true
        repeat {
            try Task.checkCancellation()
            positions = try await readPage(query, from: positions) {
                continues = visit($0)
                return continues
            }
        } while positions != nil && continues
    }

    /// Adds to ``gaps`` the other regions that have served matching calls on shared names, or cannot say so.
    package mutating func addRegionGaps(for query: AuditQuery) async throws {
        try await gaps.addRegions(for: RegionGapQuery(query: query, searchesHome: true), of: client, for: viewer)
    }

    package func reach() async -> TrailReach { await client.reach() }

    package var isOff: Bool { client.trailSetting.isOff }

    /// Whether the scans so far may have missed calls since `start`. A copy stands in for the trail of a node that does
    /// not answer, since it lacks only that node's last moments.
    package mutating func mayLackCalls(since start: Timestamp) async throws -> Bool {
        let copied = Set(client.overview.copies.map(\.chain.key))
        if isOff || gaps.missing.contains(where: { $0.isPermanent != true && !copied.contains($0.node) }) {
            return true
        }
        if let end = await reach().gapsEnd, end > start { return true }
        return try await !interruptions(since: start).isEmpty
    }

    /// Describes each time since `start` in which calls were not recorded, or their records were lost, in a sentence.
    ///
    /// - Parameter until: Leaves out a pause that began after this time, in milliseconds since 1970.
    package mutating func interruptions(since start: Timestamp?, until: Int64 = .max) async throws -> [String] {
        let since = start?.millisecondsSince1970 ?? .min
        func minute(_ time: Int64) -> String { UTCTime(millisecondsSince1970: time).text.prefix(16) + "Z" }
        var query = AuditQuery()
        query.require(
            AuditCapabilityAction.stopLogging.rawValue, AuditCapabilityAction.startLogging.rawValue,
            AuditCapabilityAction.auditRecordsLost.rawValue, TrailAuditAction.auditGap.rawValue, in: .action)
        query.require(AuditKind.act.rawValue, in: .kind)
        var sentences: Set<String> = []
        var switchedOffAt: [UInt64: Int64] = [:]
        var losses: [AuditEntry] = []
        try await scanRemainingRecords(query) { entry in
            let time = entry.record.time
            switch entry.record.fields[.action].flatMap(AuditCapabilityAction.init) {
            case .stopLogging:
                // A node that only shuts down answers no calls meanwhile.
                guard entry.record.fields.values(.detail).contains(where: { $0.hasPrefix("switchedOffBy=") }) else {
                    return
                }
                switchedOffAt[entry.node] = switchedOffAt[entry.node] ?? time
            case .startLogging:
                guard let offTime = switchedOffAt.removeValue(forKey: entry.node), time >= since, offTime <= until
                else { return }
                sentences.insert("The audit trail was off from \(minute(offTime)) to \(minute(time)).")
            default:
                // An `AuditGap` hides no answered call if the node refused calls meanwhile, or missed no record.
                let details = entry.record.fields.values(.detail)
                guard time >= since, !details.contains("onFailure=\(Trail.FailureMode.refuse.rawValue)"),
                    !details.contains("count=0")
                else { return }
                losses.append(entry)
            }
        }
        for loss in losses where await !isGap(loss, after: until) {
            sentences.insert("Node \(loss.node) lacks records from before \(minute(loss.record.time)).")
        }
        if isOff, (switchedOffAt.values.min() ?? .min) <= until { sentences.insert("The audit trail is off.") }
        return sentences.sorted()
    }

    /// Whether the entry is an `AuditGap` that began after `time`. A failing trail accepts no record, so the gap begins
    /// after the record before it.
    private func isGap(_ entry: AuditEntry, after time: Int64) async -> Bool {
        guard entry.record.time > time, entry.head.count > 1,
            entry.record.fields[.action] == TrailAuditAction.auditGap.rawValue,
            let page = try? await client.search(AuditQuery(), on: entry.node, from: entry.head.count - 1, limit: 2),
            let pair = try? page.entries(of: entry.node), pair.count == 2, pair[1].head == entry.head
        else { return false }
        return pair[0].record.time > time
    }
}
