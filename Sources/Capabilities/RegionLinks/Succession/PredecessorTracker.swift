internal import Replicas
package import State
internal import Synchronization

/// Remembers the paired regions whose superseded cluster has recently exchanged greetings with this node. Thread-safe.
package final class PredecessorTracker: Sendable {
    /// Outlasts ``RegionReplicator/greetingInterval``.
    private static let timeout = Duration.seconds(20)

    private let lastGreetings = Mutex<[String: (timeline: TimelineID, time: ContinuousClock.Instant)]>([:])

    package init() {}

    /// Ignores a copy, which no client of the region uses.
    func recordGreeting(_ introduction: ClusterIntroduction, from region: String, in store: StateStore) throws {
        let sender = introduction.timeline
        guard sender.role != .copy else { return }
        let succession = try store.replicas.succession(ofRegion: region)
        // A predecessor that has noticed a revert is on a new timeline.
        let parent = sender.role == .superseded && sender.id != succession.timeline?.id ? sender.parent : nil
        let id = succession.supersedes(sender.id) ? sender.id : parent?.timeline
        guard let id, succession.supersedes(id) else { return }
        lastGreetings.withLock { $0[region] = (id, .now) }
    }

    /// Whether a cluster that the region's successor has replaced is running.
    package func isPredecessorRunning(in region: String, store: StateStore) throws -> Bool {
        guard let last = lastGreetings.withLock({ $0[region] }), .now - last.time < Self.timeout else { return false }
        return try store.replicas.succession(ofRegion: region).supersedes(last.timeline)
    }
}
