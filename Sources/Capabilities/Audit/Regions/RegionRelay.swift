internal import CommandLine
internal import Crypto
internal import FoundationEssentials
package import Operator
internal import Raft
internal import State

/// Lets any node put a question to a paired region, through whichever node holds the link to it.
package struct RegionRelay: Sendable {
    /// How long a question waits for a link, which a new leader needs a moment to open.
    static let linkTimeout = Swift.Duration.seconds(2)
    /// How long a region may take to answer about a revocation.
    static let revocationTimeout = Swift.Duration.seconds(3)

    private let copier: TrailCopier

    package init(on node: NodeContext) throws { copier = try node.auditHandler.copier }

    /// The questions about revocations that this node's links must send.
    package var revocationQuestions: RegionQuestionQueue { copier.revocationQuestions }

    /// - Returns: Nil if the region does not answer.
    package func ask<Answer: Decodable>(_ region: String, aboutRevocation question: some Encodable) async throws
        -> Answer?
    {
        let json: Data? = try await send(
            .askAboutRevocation(region, Data(JSONText.bytes(question))), answerTimeout: Self.revocationTimeout,
            linkTimeout: Self.linkTimeout)
        return try json.map { try JSONText.value(Answer.self, from: $0.withUnsafeBytes { SecretBytes(copying: $0) }) }
    }

    /// Hands the request to every node, and returns the first answer.
    func send<Answer: Codable & Sendable>(
        _ request: CopyRequest, answerTimeout: Swift.Duration, linkTimeout: Swift.Duration
    ) async throws -> Answer? {
        let deadline = ContinuousClock.now + linkTimeout
        let nodes = try copier.store.nodes().filter { $0.state == .active }.map(\.id.raw)
        repeat {
            let (answers, continuation) = AsyncStream<Answer?>.makeStream()
            for id in nodes {
                // A node without the link refuses, and one that is down holds no link.
                Task { continuation.yield(try? await copier.sendAndDecode(id, request) as Answer) }
            }
            let timer = Task {
                try await Task.sleep(for: answerTimeout + .milliseconds(100))
                continuation.finish()
            }
            defer { timer.cancel() }
            for await case let answer? in answers.prefix(nodes.count) { return answer }
        } while await Self.pause(before: deadline)
        return nil
    }

    private static func pause(before deadline: ContinuousClock.Instant) async -> Bool {
        guard .now < deadline else { return false }
        return (try? await Task.sleep(for: .milliseconds(200))) != nil
    }
}
