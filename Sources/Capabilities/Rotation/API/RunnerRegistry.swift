internal import API
internal import FoundationEssentials
package import NIOCore
internal import State
internal import Synchronization

/// Tracks the runners that recently polled this node. Kept only in memory, because runners poll every second and must
/// not cause log writes.
package final class RunnerRegistry: Component {
    /// Sends a request to every other node, which handles it with ``handlePeerRequest(_:)``. An element is nil if that
    /// node did not respond.
    package typealias PeerBroadcast = @Sendable (ByteBuffer) async throws -> [ByteBuffer?]

    struct Runner: Hashable, Codable, Sendable {
        /// Maximum size of a runner's function names, encoded as JSON.
        private static let namesByteCountMax = 2_048

        let name: String
        /// The ARN of the runner's user or session.
        let caller: String
        /// The functions that the runner serves; nil for all functions.
        let functions: [String]?
        let hasMoreFunctions: Bool
        /// Nil for a runner of release 0.13.0, and in the answer of such a node.
        private(set) var comparesLogins: Bool?
        /// Only sent: a node of release 0.13.0 takes a runner without it for an outdated one.
        private var supportsLoginShapes = true

        init(name: String, caller: String, functions: [String]?, comparesLogins: Bool = true) {
            var remainingByteCount = Self.namesByteCountMax
            let namesThatFit = functions?.prefix { name in
                remainingByteCount -= name.utf8.count + #""","#.count
                return remainingByteCount >= 0
            }
            self.name = name
            self.caller = caller
            self.comparesLogins = comparesLogins ? true : nil
            self.functions = namesThatFit?.map(\.printable)
            hasMoreFunctions = remainingByteCount < 0
        }

        /// Equal before and after an upgrade of the runner.
        var withoutRelease: Runner {
            var runner = self
            runner.comparesLogins = nil
            return runner
        }
    }

    /// A runner and the time since its last poll. It holds an age instead of a timestamp, so that the clocks of two
    /// nodes are never compared.
    struct RunnerActivity: Codable, Sendable {
        let runner: Runner
        let secondsAgo: Int64
    }

    private static let runnersPerAccountMax = 100
    /// How long a runner stays listed after its last poll. It is longer than any invocation, because a runner with no
    /// free slot does not poll.
    private static let retentionPeriod = Swift.Duration.seconds(1_800)

    /// How long an outdated runner is reported after its last poll.
    private static let outdatedPeriod = Swift.Duration.seconds(30)

    private let lastPollTimes = Mutex<[AccountID: [Runner: ContinuousClock.Instant]]>([:])
    private let broadcastToPeers: PeerBroadcast

    package init(broadcastToPeers: @escaping PeerBroadcast) { self.broadcastToPeers = broadcastToPeers }

    func recordPoll(_ runner: Runner, of account: AccountID) {
        lastPollTimes.withLock { timesByAccount in
            timesByAccount[account, default: [:]][runner] = .now
            guard let accountRunners = timesByAccount[account], accountRunners.count > Self.runnersPerAccountMax else {
                return
            }
            if let oldest = accountRunners.min(by: { $0.value < $1.value }) {
                timesByAccount[account]?[oldest.key] = nil
            }
        }
    }

    package func everySecond() {
        let cutoff = ContinuousClock.now - Self.retentionPeriod
        lastPollTimes.withLock { timesByAccount in
            timesByAccount = timesByAccount.mapValues { $0.filter { $0.value > cutoff } }.filter { !$0.value.isEmpty }
        }
    }

    /// Returns the runners of release 0.13.0 that poll this node.
    func outdatedRunners() -> [AccountID: [Runner]] {
        let cutoff = ContinuousClock.now - Self.outdatedPeriod
        return lastPollTimes.withLock { timesByAccount in
            timesByAccount.mapValues { times in
                times.filter { $0.key.comparesLogins == nil && $0.value > cutoff }.map(\.key)
            }.filter { !$0.value.isEmpty }
        }
    }

    /// Returns the account's runners that have polled any node, most recent first. A runner that has moved to another
    /// node appears once. `isComplete` is false if a node did not respond.
    func recentActivity(of account: AccountID) async throws -> (sightings: [RunnerActivity], isComplete: Bool) {
        let peerActivity = try await broadcastToPeers(ByteBuffer(string: account.description))
            .map { $0.flatMap { try? JSONDecoder().decode([RunnerActivity].self, from: Data($0.readableBytesView)) } }
        var seenRunners: Set<Runner> = []
        let allActivity = (localActivity(of: account) + peerActivity.flatMap { $0 ?? [] }).sorted {
            $0.secondsAgo < $1.secondsAgo
        }
        return (
            Array(
                allActivity.filter { seenRunners.insert($0.runner.withoutRelease).inserted }.prefix(
                    Self.runnersPerAccountMax)),
            peerActivity.allSatisfy { $0 != nil }
        )
    }

    /// Returns this node's runner activity to another node, as JSON. The request is an account ID.
    func handlePeerRequest(_ request: ByteBuffer) -> ByteBuffer {
        guard let account = AccountID(String(buffer: request)),
            let json = try? JSONEncoder().encode(localActivity(of: account))
        else {
            return ByteBuffer()
        }
        return ByteBuffer(bytes: json)
    }

    private func localActivity(of account: AccountID) -> [RunnerActivity] {
        (lastPollTimes.withLock { $0[account] } ?? [:]).map {
            RunnerActivity(runner: $0.key, secondsAgo: (ContinuousClock.now - $0.value).components.seconds)
        }
    }
}
