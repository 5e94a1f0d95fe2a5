internal import API
internal import Node
internal import CommandLine
internal import Encodings
internal import Operator
internal import State
internal import Synchronization
internal import Telemetry

/// Checks that the trails are unmodified, for `conclave audit verify`. The caller polls with each new token until it
/// gets the verdict.
struct VerifyAuditTrail: AdminQuery {
    struct Answer: Codable, Sendable, PagedAnswer {
        var verdict: TrailVerdict?
        /// When the check started, if that was before the caller's request.
        var checkedAt: String?
        var nextToken: String?
    }

    private struct Cursor: TrailCursor {
        /// The time of the first request. A check that started earlier does not cover the trails as they were at that
        /// time.
        let askedAt: Int64
    }

    static let name = "VerifyAuditTrail"
    /// The call itself only waits; ``SharedVerification`` rate-limits the actual work.
    static let cost = CostClass.status
    static let requiresQuorum = true
    private static let pollTimeout = Swift.Duration.seconds(5)

    var nextToken: String?

    static func verdict(_ options: AdminQueryOptions) async throws -> TrailVerdict {
        let transport = try options.connect()
        var query = Self()
        while true {
            let answer = try await transport.send(query)
            if let time = answer.checkedAt {
                FileHandles.printToStandardError(
                    "This is the result of the check at \(time); the node starts no new one yet.")
            }
            if let verdict = answer.verdict { return verdict }
            query.nextToken = answer.nextToken
        }
    }

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        let cursor = try nextToken.map(Cursor.init) ?? Cursor(askedAt: WallClock.now.millisecondsSince1970)
        let sharedVerification = try node.services().state.component(SharedVerification.self)
        let deadline = ContinuousClock.now + Self.pollTimeout
        while .now < deadline {
            if let verdict = try sharedVerification.verdict(startedAfter: cursor.askedAt, for: viewer) {
                return Answer(verdict: viewer.canSeeCluster ? verdict : verdict.withoutCounts)
            }
            try await Task.sleep(for: .milliseconds(50))
        }
        guard !viewer.canSeeCluster, let (startedAt, verdict) = try sharedVerification.lastVerdictIfIdle() else {
            return Answer(nextToken: cursor.token)
        }
        return Answer(verdict: verdict.withoutCounts, checkedAt: UTCTime(millisecondsSince1970: startedAt).text)
    }

    func send(_ node: AdminClient) async throws -> Answer {
        Answer(verdict: try await TrailVerdict(try await AuditClient(socket: node, command: "verify")))
    }
}

/// Runs one trail check on behalf of all API callers of this node. A check makes every node read all its files, so a
/// cooldown follows it.
final class SharedVerification: Component {
    private struct Check {
        /// The start time, in milliseconds since 1970.
        let startedAt: Int64
        let endedAt: ContinuousClock.Instant
        let duration: Swift.Duration
        let result: Result<TrailVerdict, any Error>
    }

    /// The cooldown before an ordinary account may start another check, as a multiple of the last check's duration. For
    /// a viewer of the whole cluster, the multiple is 1.
    private static let cooldownFactor = 50

    private let node: NodeContext
    private let state = Mutex<(isRunning: Bool, last: Check?)>((false, nil))

    init(on node: NodeContext) { self.node = node }

    func everySecond() {}

    /// Starts a check if one is needed, none is running and the cooldown has passed.
    ///
    /// - Returns: The verdict of a finished check that started after `time`; nil until there is one.
    func verdict(startedAfter time: Int64, for viewer: Viewer) throws -> TrailVerdict? {
        try state.withLock { state in
            if let last = state.last {
                if last.startedAt > time { return try last.result.get() }
                guard .now >= last.endedAt + last.duration * (viewer.canSeeCluster ? 1 : Self.cooldownFactor) else {
                    return nil
                }
            }
            guard !state.isRunning, WallClock.now.millisecondsSince1970 > time else { return nil }
            state.isRunning = true
            Task { await runCheck() }
            return nil
        }
    }

    func lastVerdictIfIdle() throws -> (began: Int64, verdict: TrailVerdict)? {
        try state.withLock { $0.isRunning ? nil : $0.last }.map { ($0.startedAt, try $0.result.get()) }
    }

    private func runCheck() async {
        let startedAt = WallClock.now.millisecondsSince1970
        let start = ContinuousClock.now
        let result: Result<TrailVerdict, any Error>
        do {
            result = .success(try await TrailVerdict(try await AuditClient(inProcess: node, isLaterPage: false)))
        } catch { result = .failure(error) }
        state.withLock {
            $0 = (false, Check(startedAt: startedAt, endedAt: .now, duration: .now - start, result: result))
        }
    }
}
