package import AWSClient
internal import Glibc
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import Synchronization
internal import Telemetry

/// Tells the cluster which database logins a program has, so that no rotation ends one of them. Thread-safe.
///
/// It makes no call while it holds nothing. It reports no failure, since the program runs just as well without a hold.
package final class Holder: Sendable {
    /// The longest delay with which a program counts as following a rotation at once.
    package static let promptDelayMax = Duration.seconds(10)
    private static let service = "secretsmanager"
    /// How long the end of a process waits for its release.
    private static let releaseTimeout = Duration.milliseconds(500)
    /// The longest pause, in periods, after a refusal, which each attempt adds to the audit trail.
    private static let refusedPeriodsMax = 15
    /// Bounds timeouts and retries, also where a large fleet gets a longer period.
    private static let usualPeriod = Duration.seconds(20)
    /// A handshake costs a node as much as many renewals.
    private static let connectionAgeMax = TimeAmount.hours(1)

    private struct Statement: Equatable {
        var versions: Set<HeldVersion> = []
        var followsAtOnce = false
    }

    private struct State {
        var client: APIClient
        var wanted = Statement()
        /// Whether the cluster may know of a hold, and answered the last call.
        var isReleasable = false
        var isEnded = false
    }

    private let id = String((0..<32).compactMap { _ in "0123456789abcdef".randomElement() })
    private let program: String
    private let directory: String?
    private let state: Mutex<State>
    private let wakeUps: AsyncStream<Void>.Continuation

    /// - Parameter client: A client from ``client(_:)``.
    /// - Parameter program: The program's name or path.
    /// - Parameter directory: For a process that keeps no working directory: the one that it enters for each call,
    ///   since settings may name files by relative paths.
    package init(client: APIClient, program: String, directory: String? = nil) {
        self.program = String(program.split(separator: "/").last ?? "")
        self.directory = directory
        state = Mutex(State(client: client))
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        wakeUps = continuation
        Task { await run(stream) }
    }

    /// Returns a client with a connection of its own, which stays open. It starts at a random node, to spread a fleet's.
    package static func client(_ settings: ClientSettings) -> APIClient {
        let client = APIClient(settings, retryPolicy: .once, followsDNS: true)
        client.reuseConnections(for: connectionAgeMax)
        for _ in 0..<(settings.endpoints(for: service).indices.randomElement() ?? 0) {
            client.moveToNextEndpoint(for: service)
        }
        return client
    }

    package func use(_ client: APIClient) {
        let old = state.withLock { exchange(&$0.client, with: client) }
        Task { await old.close() }
    }

    /// Replaces the hold. Returns at once.
    package func hold(_ versions: Set<HeldVersion>) { update { $0.versions = versions } }

    /// Says whether the program gets a changed value within seconds.
    package func setFollowsAtOnce(_ followsAtOnce: Bool) { update { $0.followsAtOnce = followsAtOnce } }

    /// Ends the hold for good. Blocks briefly, unless the cluster is known to be away; the hold then lapses.
    package func release() {
        hold([])
        state.withLock { $0.isEnded = true }
        let deadline = ContinuousClock.now + Self.releaseTimeout
        while state.withLock(\.isReleasable), deadline > .now { usleep(1_000) }
    }

    private func update(_ change: (inout Statement) -> Void) {
        state.withLock { state in
            guard !state.isEnded, case let before = state.wanted else { return }
            change(&state.wanted)
            if state.wanted != before { wakeUps.yield() }
        }
    }

    private func run(_ stream: AsyncStream<Void>) async {
        var period = Self.usualPeriod
        var (failureCount, isStated) = (0, false)
        var timer: Task<Void, any Error>?
        for await _ in stream {
            timer?.cancel()
            var (client, statement) = state.withLock { state in
                if !state.wanted.versions.isEmpty, failureCount == 0 { state.isReleasable = true }
                return (state.client, state.wanted)
            }
            guard isStated || !statement.versions.isEmpty else { continue }
            let start = ContinuousClock.now
            var pause = period
            let retryPeriod = min(period, Self.usualPeriod)
            // A hung node must leave time to reach another before the hold lapses.
            client.responseTimeout = TimeAmount(max(retryPeriod / 4, .seconds(2)))
            do throws(ClientFailure) {
                period = try await send(statement, through: client) ?? period
                (pause, failureCount) = (period, 0)
                // A hold ends with its session, so the renewal that gets the next session must come before that.
                if let expiry = client.cachedCredentials?.expiry {
                    pause = min(period, max(.seconds(expiry - WallClock.seconds) / 2, Self.usualPeriod))
                }
            } catch {
                failureCount = min(failureCount + 1, 10)
                let isOldNode = error.code == "UnknownOperationException"
                if isOldNode { client.moveToNextEndpoint(for: Self.service) }
                if error.isRetryable || isOldNode {
                    pause = min(.seconds(1 << (failureCount - 1)), retryPeriod)
                } else {
                    pause = retryPeriod * min(1 << (failureCount - 1), Self.refusedPeriodsMax)
                }
            }
            isStated = !statement.versions.isEmpty
            state.withLock { $0.isReleasable = isStated && failureCount == 0 }
            guard isStated else { continue }
            timer = Task { [due = start + pause * Double.random(in: 0.9...1)] in
                try await Task.sleep(until: due)
                wakeUps.yield()
            }
        }
    }

    /// Returns the period that the cluster asks for.
    private func send(_ statement: Statement, through client: APIClient) async throws(ClientFailure) -> Duration? {
        if let directory { _ = chdir(directory) }
        defer { if directory != nil { _ = chdir("/") } }
        let versions = statement.versions.sorted { ($0.arn, $0.versionID) < ($1.arn, $1.versionID) }
        let answer = try await client.call("HoldSecrets", isIdempotent: true) { json in
            json.member("HoldId", id)
            json.member("Host", ClientSettings.hostName)
            json.member("Program", program)
            json.member("FollowsAtOnce", statement.followsAtOnce && !versions.contains(where: \.isPinned))
            json.array("Versions", versions) { json, version in
                json.object { json in
                    json.member("ARN", version.arn)
                    json.member("VersionId", version.versionID)
                }
            }
        }
        return try answer.successBody()["RenewSeconds"]?.integer(in: 1...3_600).map { .seconds($0) }
    }
}
