internal import API
internal import AuditRecords
internal import AuditTrail
internal import FoundationEssentials
internal import Operator
internal import Synchronization

/// This node's side of the ``TrailQuestion``s between regions. It searches in the background, so that a long search
/// delays no delivery on the link. Thread-safe.
package final class RegionTrails: Component {
    private struct Search {
        let startedAt = ContinuousClock.now
        var answer: TrailQuestion.Answer?
    }

    private static let runningCountMax = 4
    /// How long the link waits for a search before it goes on with its deliveries.
    private static let responseDelayMax = Swift.Duration.milliseconds(50)

    /// This region's questions.
    package let queue: RegionQuestionQueue
    private let node: NodeContext
    /// The searches for other regions, by the ID of the question.
    private let searches = Mutex<[UInt64: Search]>([:])

    init(on node: NodeContext, queue: RegionQuestionQueue) {
        self.node = node
        self.queue = queue
    }

    /// Forgets the answers that nobody has fetched.
    package func everySecond() {
        searches.withLock {
            $0 = $0.filter { $1.answer == nil || .now - $1.startedAt < TrailQuestion.searchTimeoutMax * 2 }
        }
    }

    func gaps(for question: RegionGapQuery) async throws -> [RegionGap] {
        try await AuditClient(inProcess: node, isLaterPage: true).regionGaps(for: question)
    }

    /// Answers another region's question.
    ///
    /// - Returns: The answer as JSON; empty until the search has ended.
    package func answer(_ json: [UInt8], from region: String) async throws -> [UInt8] {
        guard let question = try? JSONDecoder().decode(TrailQuestion.self, from: Data(json)) else { return [] }
        let isNew = searches.withLock { searches in
            guard searches[question.id] == nil,
                searches.values.count(where: { $0.answer == nil }) < Self.runningCountMax
            else { return false }
            searches[question.id] = Search()
            return true
        }
        if isNew {
            Task {
                // A search that fails shows nothing about the trail.
                let answer = (try? await search(question, for: region)) ?? .init(finding: .incompleteTrail)
                searches.withLock { $0[question.id]?.answer = answer }
            }
        }
        let deadline = ContinuousClock.now + (isNew ? Self.responseDelayMax : .zero)
        while true {
            if let answer = searches.withLock({ $0[question.id]?.answer }) {
                searches.withLock { $0[question.id] = nil }
                return Array(try JSONEncoder().encode(answer))
            }
            guard .now < deadline else { return [] }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    private func search(_ question: TrailQuestion, for region: String) async throws -> TrailQuestion.Answer {
        let client = try await AuditClient(inProcess: node, isLaterPage: !question.query.hasPeriod)
        return TrailQuestion.Answer(
            finding: try await finding(for: question, in: client),
            promotedAt: try node.regionSharingSource?.promotionTime(from: region),
            includesKeySessions: client.overview.recordsSessionSources)
    }

    private func finding(for question: TrailQuestion, in client: AuditClient) async throws -> TrailQuestion.Finding {
        let query = question.query
        var search = try ClusterSearch(query, in: client, pageSize: 50)
        let deadline = ContinuousClock.now + question.searchTimeout
        while let entry = await search.next(before: deadline) {
            var event = CloudTrailEvent(entry, region: client.overview.region)
            event.viewerAccount = question.viewerAccount
            if query.matches(event.visibleFields) { return .record }
        }
        guard search.isAtEnd else { return .timedOut }
        var gaps = TrailGaps()
        if let keys = question.keys {
            let sessions = try await KeySessions.find(
                of: keys, during: query, from: client, viewerAccount: question.viewerAccount, gaps: &gaps)
            guard sessions.isEmpty else { return .record }
            guard gaps.sentences.isEmpty else { return .incompleteTrail }
        }
        gaps.add(search, for: .operator)
        gaps.add(await client.reach(), for: query)
        if query.since != .min {
            try await gaps.addInterruptions(since: query.since, until: query.until, of: client, for: .operator)
        }
        return gaps.hasMissingRecords ? .incompleteTrail : .noRecord
    }
}
