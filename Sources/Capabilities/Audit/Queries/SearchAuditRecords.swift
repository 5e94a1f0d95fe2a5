internal import API
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Operator
internal import State

/// Searches the audit records of all nodes, for `conclave audit search`, `tail` and `export`. The filters match those
/// commands' options.
///
/// A failover call gets the records of the same local call, also those about names that it does not reach: a trail
/// that omitted some would pass for evidence that nothing has happened.
package struct SearchAuditRecords: TrailAdminQuery {
    enum Order: String, Codable, Sendable {
        case newest
        /// Oldest first, up to the last record that existed when the first page was requested.
        case oldest
        /// Streams new records. The first page is empty, and there is always a next page as long as any node answers.
        case follow
    }

    package struct Answer: Codable, Sendable, PagedAnswer, TrailPage {
        var records: [FoundRecord] = []
        /// Returned instead of ``records`` if the search only counts.
        var intervals: [MatchCounts.Interval]?
        /// If the search only counts: the time of the last record that this page counted or hid.
        var reached: String?
        /// If the search hides the console's lookups: how many this page omits.
        var hidden: Int?
        var gaps = TrailGaps()
        /// Set only for a failover call: the region whose records these are, and the one that the call was signed for.
        var answeringRegion: String?
        var failoverRegion: String?
        package var nextToken: String?
        /// True for an ``Order/follow`` page without new records. Such a call is not audited, or each poll would
        /// produce a record for the next one.
        var waiting: Bool?
    }

    package struct Subject: Codable, Sendable {
        /// Names or patterns of secrets and parameters.
        let names: [String]
        let accounts: Set<String>

        /// Stands for all names if there are more than a filter takes.
        package init(names: [String], accounts: Set<String>) {
            self.names = Self.fitsFilter(names) ? names : ["*", "ssm:/*"]
            self.accounts = accounts
        }

        static func fitsFilter(_ names: [String]) -> Bool {
            names.count <= filterValuesMax && names.allSatisfy { $0.utf8.count <= AuditQuery.patternByteCountMax }
        }
    }

    private struct Cursor: TrailCursor {
        /// The absolute time range. The first page resolves relative times such as "2d" or "today".
        let since: Int64
        let until: Int64
        /// The next record number of each trail that is still being read.
        var positions: [UInt64: UInt64] = [:]
        /// For the order `oldest`: where each trail ended when the first page was requested.
        var ends: [UInt64: UInt64] = [:]
        /// What ``KeySessions`` has found for the first page; nil unless the search is for a key.
        var sessionKeys: [String]?
    }

    package static let name = "SearchAuditRecords"
    static let command = "search"
    static let limitMax = 2_000
    /// Limits the values of one filter, because each is matched against every record.
    static let filterValuesMax = 16
    /// A page is returned early once it reaches this many bytes, this many records (including counted and hidden ones),
    /// or the time limit.
    private static let pageByteCountMax = 2 << 20
    static let pageRecordCountMax = 50_000
    private static let intervalSecondsMax = 366 * 86_400
    private static let pageTimeLimit = Swift.Duration.seconds(5)

    let principal: String?
    let secret: String?
    let action: String?
    let outcome: String?
    let requestId: String?
    var account: String?
    var accessRequest: String?
    // Further values of the filters above. A record must match one value of each filter.
    var principals: [String]?
    var secrets: [String]?
    var actions: [String]?
    var outcomes: [String]?
    var requestIds: [String]?
    var accounts: [String]?
    var accessRequests: [String]?
    var since: String?
    var until: String?
    /// Default: newest first.
    var order: Order?
    /// The maximum number of records or intervals per page. Default: 100.
    var limit: Int?
    var hideConsoleLookups: Bool?
    /// Whether a time in which calls were not recorded counts as a gap. Default: true if the search has a start.
    var includeInterruptions: Bool?
    /// If set, the search only counts matches, in intervals of this length that start at ``since``.
    var intervalSeconds: Int?
    /// What the caller's report is about. It filters no record, and only decides which other regions are a gap.
    var subject: Subject?
    var nextToken: String?

    package init(principal: String?, secret: String?, action: String?, outcome: String?, requestId: String?) {
        self.principal = principal
        self.secret = secret
        self.action = action
        self.outcome = outcome
        self.requestId = requestId
    }

    func answer(for viewer: Viewer, from client: AuditClient) async throws -> Answer {
        let order = order ?? .newest
        let limit = limit ?? 100
        try validate(limit: limit, order: order)
        var query = try makeQuery(knownActions: client.trailSetting.actions, for: viewer)
        var cursor = try nextToken.map(Cursor.init) ?? Cursor(since: query.since, until: query.until)
        // Intervals need a start time, which a token from a search without `since` does not have.
        if intervalSeconds != nil, cursor.since == .min { throw APIError.invalidNextToken }
        var page = Answer()
        if !searchedKeys.isEmpty {
            if nextToken == nil {
                cursor.sessionKeys = try await KeySessions.find(
                    of: searchedKeys, during: query, from: client, viewerAccount: viewer.onlyAccount?.description,
                    gaps: &page.gaps)
                if order == .follow, searchedKeys.contains(where: KeySessions.isSession) {
                    page.gaps.add(
                        interruption: "Sessions that this session opens from now on are not followed. "
                            + "Name the long-term key, the role or the person instead.")
                }
            }
            page.gaps.includesKeySessions = cursor.sessionKeys != nil
            query = try makeQuery(
                knownActions: client.trailSetting.actions, sessionKeys: cursor.sessionKeys ?? [], for: viewer)
        }
        if let account = viewer.onlyAccount { query.require(account.description, in: .account) }
        query.since = cursor.since
        query.until = cursor.until
        query.isNewestFirst = order == .newest

        var client = client
        if nextToken == nil { page.gaps.notes += client.notices }
        if let (answering, other) = viewer.failoverRegions {
            page.answeringRegion = answering
            page.failoverRegion = other
            if nextToken == nil {
                page.gaps.notes.insert(
                    "Region \(answering) answers for \(other). These are the records of \(answering).", at: 0)
            }
        }
        if nextToken == nil, includeInterruptions ?? (since != nil && order != .follow) {
            try await page.gaps.addInterruptions(since: query.since, until: query.until, of: client, for: viewer)
        }
        if order == .follow {
            client.trailKeys = client.activeNodes.map(\.id)
            if nextToken == nil {
                cursor.positions = await Self.nextRecordNumbers(of: client)
                page.nextToken = cursor.token
                return page
            }
        } else if nextToken != nil {
            client.trailKeys = cursor.positions.keys.sorted()
        }
        // Fetch larger pages when hiding records, or every few hidden records would cost a request to a node.
        let pageSize = intervalSeconds != nil ? Self.limitMax : hideConsoleLookups == true ? max(limit, 500) : limit
        var search = try ClusterSearch(query, in: client, from: cursor.positions, pageSize: pageSize)
        search.endRecordByNode = cursor.ends
        if order == .oldest, nextToken == nil { await search.excludeFutureRecords() }
        await fill(&page, from: &search, query, limit: limit, for: viewer, in: client.overview.region)

        if nextToken == nil, page.records.isEmpty || actions != nil {
            page.gaps.add(typoHints: try Self.values(action, actions).compactMap(client.trailSetting.typoHint))
        }
        page.gaps.add(search, for: viewer)
        if nextToken == nil { page.gaps.checkedRegions = true }
        // A request is answered in one region only.
        if nextToken == nil, query.request == nil || page.records.isEmpty {
            let question = try regionGapQuery(during: query, knownActions: client.trailSetting.actions, viewer)
            try await page.gaps.addRegions(for: question, of: client, for: viewer)
        }
        // A search for the newest records meets the start of the trail only on its last page.
        if order != .follow, search.isAtEnd || order == .oldest && nextToken == nil {
            page.gaps.add(await client.reach(), for: query)
        }
        cursor.positions = search.positions
        cursor.ends = search.endRecordByNode
        if order == .follow {
            if !client.trailKeys.allSatisfy(search.failures.keys.contains) { page.nextToken = cursor.token }
            if page.records.allSatisfy({ $0.action == Self.name }) { page.waiting = true }
        } else if !search.isAtEnd {
            page.nextToken = cursor.token
        }
        return page
    }

    private func validate(limit: Int, order: Order) throws {
        guard (1...Self.limitMax).contains(limit) else {
            throw CommandFailure("the limit of a page is 1 to \(Self.limitMax)")
        }
        if let subject, !Subject.fitsFilter(subject.names) {
            throw CommandFailure("the subject takes up to \(Self.filterValuesMax) short names; for more, use a pattern")
        }
        if let intervalSeconds,
            !(1...Self.intervalSecondsMax).contains(intervalSeconds) || since == nil || order == .follow
        {
            throw CommandFailure(
                "interval_seconds is 1 to \(Self.intervalSecondsMax), and needs since and the order newest or oldest")
        }
    }

    private func fill(
        _ page: inout Answer, from search: inout ClusterSearch, _ query: AuditQuery, limit: Int, for viewer: Viewer,
        in region: String
    ) async {
        var counts = intervalSeconds.map { MatchCounts(from: query.since, seconds: $0) }
        var byteCount = 0
        var recordCount = 0
        var hiddenCount = 0
        var lastEvent: CloudTrailEvent?
        let deadline = ContinuousClock.now + Self.pageTimeLimit
        while counts?.count ?? page.records.count < limit, byteCount < Self.pageByteCountMax,
            recordCount < Self.pageRecordCountMax,
            let entry = await search.next(before: deadline)
        {
            var event = CloudTrailEvent(entry, region: region)
            event.viewerAccount = viewer.onlyAccount?.description
            let fields = event.visibleFields
            // A filter must not match a field that the viewer cannot see.
            guard query.matches(fields) else { continue }
            lastEvent = event
            recordCount += 1
            if hideConsoleLookups == true, fields.isConsoleLookup {
                hiddenCount += 1
            } else if counts != nil {
                counts?.add(fields, at: entry.record.time)
            } else {
                let record = FoundRecord(event)
                page.records.append(record)
                byteCount += record.cloudTrailEvent.utf8.count
            }
        }
        if hideConsoleLookups == true { page.hidden = hiddenCount }
        if let counts {
            page.intervals = counts.intervals
            page.reached = lastEvent?.time
        }
    }

    /// Returns the number that each member will give its next record.
    private static func nextRecordNumbers(of client: AuditClient) async -> [UInt64: UInt64] {
        var positions: [UInt64: UInt64] = [:]
        for member in client.activeNodes {
            let page = try? await client.search(AuditQuery(), on: member.id, from: .max, limit: 1)
            positions[member.id] = page?.next ?? member.anchor.head.count + 1
        }
        return positions
    }
}
