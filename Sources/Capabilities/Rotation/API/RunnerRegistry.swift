internal import API
internal import FoundationEssentials
package import NIOCore
internal import State
internal import Synchronization

/// Tracks the runners that recently polled this node. Kept only in memory, because runners poll every second and must
/// not cause log writes.
package final class RunnerRegistry: Component {
    /// Collects ``answer(_:)`` from every other node. An element is nil if that node did not respond.
    package typealias AskPeers = @Sendable (ByteBuffer) async throws -> [ByteBuffer?]

    struct Runner: Hashable, Codable, Sendable {
        /// Maximum size of a runner's function names, encoded as JSON.
        private static let namesByteCountMax = 2_048

        let name: String
        /// The ARN of the runner's user or session.
        let caller: String
        /// The functions that the runner serves; nil for all functions.
        let functions: [String]?
        let hasMoreFunctions: Bool

        init(name: String, caller: String, functions: [String]?) {
            var room = Self.namesByteCountMax
            let kept = functions?.prefix { name in
                room -= name.utf8.count + #""","#.count
                return room >= 0
            }
            self.name = name
            self.caller = caller
            self.functions = kept?.map(\.printable)
            hasMoreFunctions = room < 0
        }
    }

    /// An age, not a time, so that no two clocks are compared.
    struct Sighting: Codable, Sendable {
        let runner: Runner
        let secondsAgo: Int64
    }

    private static let runnersPerAccountMax = 100
    /// Longer than any invocation: a runner without room asks for nothing.
    private static let memory = Swift.Duration.seconds(1_800)

    private let lastSeen = Mutex<[AccountID: [Runner: ContinuousClock.Instant]]>([:])
    private let askPeers: AskPeers

    package init(askPeers: @escaping AskPeers) { self.askPeers = askPeers }

    func note(_ runner: Runner, of account: AccountID) {
        lastSeen.withLock { all in
            all[account, default: [:]][runner] = .now
            guard let known = all[account], known.count > Self.runnersPerAccountMax else { return }
            if let oldest = known.min(by: { $0.value < $1.value }) { all[account]?[oldest.key] = nil }
        }
    }

    package func everySecond() {
        let limit = ContinuousClock.now - Self.memory
        lastSeen.withLock { all in all = all.mapValues { $0.filter { $0.value > limit } }.filter { !$0.value.isEmpty } }
    }

    /// What all nodes have seen, the latest first. A runner that has moved to another node appears once.
    func sightings(of account: AccountID) async throws -> (sightings: [Sighting], isComplete: Bool) {
        let answers = try await askPeers(ByteBuffer(string: account.description))
            .map { $0.flatMap { try? JSONDecoder().decode([Sighting].self, from: Data($0.readableBytesView)) } }
        var known: Set<Runner> = []
        let all = (ownSightings(of: account) + answers.flatMap { $0 ?? [] }).sorted { $0.secondsAgo < $1.secondsAgo }
        return (
            Array(all.filter { known.insert($0.runner).inserted }.prefix(Self.runnersPerAccountMax)),
            answers.allSatisfy { $0 != nil }
        )
    }

    /// For another node, whose question is the number of an account.
    func answer(_ question: ByteBuffer) -> ByteBuffer {
        guard let account = AccountID(String(buffer: question)),
            let json = try? JSONEncoder().encode(ownSightings(of: account))
        else {
            return ByteBuffer()
        }
        return ByteBuffer(bytes: json)
    }

    private func ownSightings(of account: AccountID) -> [Sighting] {
        (lastSeen.withLock { $0[account] } ?? [:]).map {
            Sighting(runner: $0.key, secondsAgo: (ContinuousClock.now - $0.value).components.seconds)
        }
    }
}
