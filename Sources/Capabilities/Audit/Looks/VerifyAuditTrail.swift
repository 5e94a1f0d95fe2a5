internal import API
internal import Node
internal import CommandLine
internal import Encodings
internal import Operator
internal import State
internal import Synchronization
internal import Telemetry

/// Whether the trails are as they were written: `conclave audit verify`. The caller asks with each token until the verdict comes.
struct VerifyAuditTrail: Look {
    struct Answer: Codable, Sendable, PagedAnswer {
        var verdict: TrailVerdict?
        /// When the check began, if that was before the caller asked.
        var checkedAt: String?
        var nextToken: String?
    }

    private struct Cursor: TrailCursor {
        /// A check that began earlier says nothing about the trails as they were when the caller asked.
        let askedAt: Int64
    }

    static let name = "VerifyAuditTrail"
    /// The call only waits. ``SharedVerification`` limits the work.
    static let cost = CostClass.status
    static let needsMajority = true
    private static let patience = Swift.Duration.seconds(5)

    var nextToken: String?

    static func verdict(_ options: LookOptions) async throws -> TrailVerdict {
        var (lookout, question) = (try options.connect(), Self())
        while true {
            let answer = try await lookout.ask(question)
            if let time = answer.checkedAt { FileHandles.say("This is the result of the check at \(time); the node starts no new one yet.") }
            if let verdict = answer.verdict { return verdict }
            question.nextToken = answer.nextToken
        }
    }

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        let cursor = try nextToken.map(Cursor.init) ?? Cursor(askedAt: WallClock.now.millisecondsSince1970)
        let (shared, deadline) = (try node.services().state.component(SharedVerification.self), ContinuousClock.now + Self.patience)
        while .now < deadline {
            if let verdict = try shared.verdict(begunAfter: cursor.askedAt, for: viewer) {
                return Answer(verdict: viewer.seesCluster ? verdict : verdict.withoutCounts)
            }
            try await Task.sleep(for: .milliseconds(50))
        }
        guard !viewer.seesCluster, let (began, verdict) = try shared.lastWhileResting() else { return Answer(nextToken: cursor.token) }
        return Answer(verdict: verdict.withoutCounts, checkedAt: UTCTime(millisecondsSince1970: began).text)
    }

    func ask(_ node: AdminClient) async throws -> Answer {
        Answer(verdict: try await TrailVerdict(try await AuditClient(socket: node, command: "verify")))
    }
}

/// The one check of the trails that a node runs for all callers of the API. It makes every node read all its files, so the node rests after it.
final class SharedVerification: Component {
    private struct Check {
        /// In milliseconds since 1970.
        let began: Int64
        let ended: ContinuousClock.Instant
        let duration: Swift.Duration
        let result: Result<TrailVerdict, any Error>
    }

    /// The rest, in lengths of the check, before a caller of an ordinary account may start the next one. For the cluster's account it is 1.
    private static let restFactor = 50

    private let node: NodeContext
    private let state = Mutex<(isRunning: Bool, last: Check?)>((false, nil))

    init(on node: NodeContext) { self.node = node }

    func everySecond() {}

    /// - Returns: Nil until a check has ended that began after that time. It starts one if it may.
    func verdict(begunAfter time: Int64, for viewer: Viewer) throws -> TrailVerdict? {
        try state.withLock { state in
            if let last = state.last {
                if last.began > time { return try last.result.get() }
                guard .now >= last.ended + last.duration * (viewer.seesCluster ? 1 : Self.restFactor) else { return nil }
            }
            guard !state.isRunning, WallClock.now.millisecondsSince1970 > time else { return nil }
            state.isRunning = true
            Task { await check() }
            return nil
        }
    }

    func lastWhileResting() throws -> (began: Int64, verdict: TrailVerdict)? {
        try state.withLock { $0.isRunning ? nil : $0.last }.map { ($0.began, try $0.result.get()) }
    }

    private func check() async {
        let (began, start) = (WallClock.now.millisecondsSince1970, ContinuousClock.now)
        let result: Result<TrailVerdict, any Error>
        do { result = .success(try await TrailVerdict(try await AuditClient(inside: node, isContinued: false))) } catch { result = .failure(error) }
        state.withLock { $0 = (false, Check(began: began, ended: .now, duration: .now - start, result: result)) }
    }
}
