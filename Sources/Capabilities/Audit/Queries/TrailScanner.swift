internal import AuditRecords
package import AuditTrail
internal import Encodings
package import Operator
internal import Raft
package import State

/// Reads the audit records of all nodes from within a node, for another capability.
package struct TrailScanner {
    /// Where a scan resumes: the next record number of each trail.
    package typealias Positions = [UInt64: UInt64]

    private static let pageRecordCountMax = 20_000
    private static let pageTimeLimit = Swift.Duration.seconds(5)
    /// How long after joining a node may write its first record.
    private static let startupMilliseconds: Int64 = 300_000

    private let node: NodeContext
    private let viewer: Viewer
    private var client: AuditClient
    /// What was missing in the scans so far.
    package private(set) var gaps = TrailGaps()

    package init(on node: NodeContext, for viewer: Viewer, isLaterPage: Bool = false) async throws {
        self.node = node
        self.viewer = viewer
        client = try await AuditClient(inProcess: node, isLaterPage: isLaterPage)
    }

    /// Visits one page of matching records, oldest first. The caller must hide what the viewer may not see.
    ///
    /// - Parameter visit: Returns false to end the page.
    /// - Returns: The start of the next page; nil at the end.
    package mutating func scanPage(_ query: AuditQuery, from positions: Positions?, _ visit: (AuditEntry) -> Bool)
        async throws -> Positions?
    {
        client.trailKeys = positions?.keys.sorted() ?? client.overview.trails
        var search = try ClusterSearch(query, in: client, from: positions ?? [:], pageSize: SearchAuditRecords.limitMax)
        let deadline = ContinuousClock.now + Self.pageTimeLimit
        for _ in 0..<Self.pageRecordCountMax {
            guard let entry = await search.next(before: deadline), visit(entry) else { break }
        }
        for (node, reason) in search.failures.sorted(by: <) { gaps.add(failure: reason, of: node, for: viewer) }
        for (node, note) in search.gapMessages.sorted(by: <) { gaps.add(note: note, on: node, for: viewer) }
        for node in search.damagedNodes.sorted() { gaps.add(damageOn: node) }
        return search.isAtEnd ? nil : search.positions
    }

    package mutating func scanAll(_ query: AuditQuery, _ visit: (AuditEntry) -> Void) async throws {
        var positions: Positions?
        repeat {
            try Task.checkCancellation()
            positions = try await scanPage(query, from: positions) {
                visit($0)
                return true
            }
        } while positions != nil
    }

    /// Returns the time from which every active node has its records; nil if no node has any.
    package func start() async throws -> Timestamp? {
        var firstTimes: [Int64] = []
        var lateStarts: [Int64] = []
        for member in try node.store.nodes() where member.state == .active {
            let page = try? await client.search(AuditQuery(), on: member.id.raw, from: 1, limit: 1)
            guard let oldest = try page?.entries(of: member.id.raw).first else { continue }
            firstTimes.append(oldest.record.time)
            let isWhole =
                oldest.head.count == 1
                && oldest.record.time <= member.addedAt.millisecondsSince1970 + Self.startupMilliseconds
            if !isWhole { lateStarts.append(oldest.record.time) }
        }
        return (lateStarts.max() ?? firstTimes.min()).map { Timestamp(millisecondsSince1970: $0) }
    }

    package var isOff: Bool { client.trailSetting?.isOff == true }

    /// Describes each time since `start` in which calls were not recorded, or their records were lost, in a sentence.
    package mutating func interruptions(since start: Timestamp?) async throws -> [String] {
        let since = start?.millisecondsSince1970 ?? .min
        func minute(_ time: Int64) -> String { UTCTime(millisecondsSince1970: time).text.prefix(16) + "Z" }
        var query = AuditQuery()
        query.require(
            AuditCapabilityAction.stopLogging.rawValue, AuditCapabilityAction.startLogging.rawValue,
            AuditCapabilityAction.auditRecordsLost.rawValue, TrailAuditAction.auditGap.rawValue, in: .action)
        query.require(AuditKind.act.rawValue, in: .kind)
        var sentences: Set<String> = isOff ? ["The audit trail is off."] : []
        var switchedOffAt: [UInt64: Int64] = [:]
        try await scanAll(query) { entry in
            let time = entry.record.time
            switch entry.record.fields[.action].flatMap(AuditCapabilityAction.init) {
            case .stopLogging:
                // A node that only shuts down answers no calls meanwhile.
                guard entry.record.fields.values(.detail).contains(where: { $0.hasPrefix("switchedOffBy=") }) else {
                    return
                }
                switchedOffAt[entry.node] = switchedOffAt[entry.node] ?? time
            case .startLogging:
                guard let offTime = switchedOffAt.removeValue(forKey: entry.node), time >= since else { return }
                sentences.insert("The audit trail was off from \(minute(offTime)) to \(minute(time)).")
            default:
                // An `AuditGap` hides no answered call if the node refused calls meanwhile, or missed no record.
                let details = entry.record.fields.values(.detail)
                guard time >= since, !details.contains("onFailure=\(Trail.FailureMode.refuse.rawValue)"),
                    !details.contains("count=0")
                else { return }
                sentences.insert("Node \(entry.node) lacks records from before \(minute(time)).")
            }
        }
        return sentences.sorted()
    }
}
