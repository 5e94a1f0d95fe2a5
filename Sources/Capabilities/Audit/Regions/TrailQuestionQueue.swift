internal import CommandLine
internal import FoundationEssentials
internal import Synchronization

/// The ``TrailQuestion``s that wait on this node for the link to their region. Thread-safe.
package final class TrailQuestionQueue: Sendable {
    private struct Waiting {
        let region: String
        let json: Data
        var dueAt = ContinuousClock.now
        var answer: TrailQuestion.Answer?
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

    /// - Throws: If this node has no working link to the region.
    func ask(_ region: String, _ question: TrailQuestion) async throws -> TrailQuestion.Answer {
        let waiting = Waiting(region: region, json: try JSONEncoder().encode(question))
        contents.withLock { $0.questions[question.id] = waiting }
        defer { contents.withLock { $0.questions[question.id] = nil } }
        let deadline = ContinuousClock.now + question.answerTimeout
        while .now < deadline {
            let (answer, polledAt) = contents.withLock { ($0.questions[question.id]?.answer, $0.polledAt[region]) }
            if let answer { return answer }
            guard let polledAt, .now - polledAt < Self.linkTimeout else { throw NodeUnreachable() }
            try await Task.sleep(for: .milliseconds(10))
        }
        return TrailQuestion.Answer(finding: .timedOut)
    }

    /// Returns the question that is most overdue, as JSON.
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

    /// Ignores a response that is no answer, such as the empty one of a search that still runs.
    package func receive(_ response: [UInt8], to id: UInt64) {
        guard let answer = try? JSONDecoder().decode(TrailQuestion.Answer.self, from: Data(response)) else { return }
        contents.withLock { $0.questions[id]?.answer = answer }
    }
}
