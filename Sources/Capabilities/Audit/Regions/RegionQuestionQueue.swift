internal import FoundationEssentials
internal import Synchronization

/// The questions of one kind that wait on this node for the link to their region. Questions and answers are JSON.
/// Thread-safe.
package final class RegionQuestionQueue: Sendable {
    private struct Waiting {
        let region: String
        let json: Data
        var dueAt = ContinuousClock.now
        var answer: Data?
    }

    private struct Contents {
        var questions: [UInt64: Waiting] = [:]
        /// When each region's link last looked for a question. A link does so at least once a second.
        var polledAt: [String: ContinuousClock.Instant] = [:]
    }

    /// After this time without a poll, the link is taken to be gone.
    private static let linkTimeout = Swift.Duration.seconds(4)
    private static let repeatInterval = Swift.Duration.milliseconds(300)

    private let contents = Mutex(Contents())

    /// - Returns: Nil if the region has not answered in time.
    /// - Throws: If this node has no working link to the region.
    func ask(_ region: String, _ json: Data, timeout: Swift.Duration) async throws -> Data? {
        let id = UInt64.random(in: .min ... .max)
        contents.withLock { $0.questions[id] = Waiting(region: region, json: json) }
        defer { contents.withLock { $0.questions[id] = nil } }
        let deadline = ContinuousClock.now + timeout
        while .now < deadline {
            let (answer, polledAt) = contents.withLock { ($0.questions[id]?.answer, $0.polledAt[region]) }
            if let answer { return answer }
            guard let polledAt, .now - polledAt < Self.linkTimeout else { throw NodeUnreachable() }
            try await Task.sleep(for: .milliseconds(10))
        }
        return nil
    }

    /// Returns the question that is most overdue.
    package func nextQuestion(for region: String) -> (id: UInt64, json: [UInt8])? {
        contents.withLock { contents in
            let now = ContinuousClock.now
            contents.polledAt[region] = now
            let due = contents.questions.filter { $1.region == region && $1.answer == nil && $1.dueAt <= now }
            guard let (id, waiting) = due.min(by: { $0.value.dueAt < $1.value.dueAt }) else { return nil }
            contents.questions[id]?.dueAt = now + Self.repeatInterval
            return (id, Array(waiting.json))
        }
    }

    /// After an empty response, such as that of a search that still runs, the question is sent again.
    package func receive(_ response: [UInt8], to id: UInt64) {
        guard !response.isEmpty else { return }
        contents.withLock { $0.questions[id]?.answer = Data(response) }
    }
}
