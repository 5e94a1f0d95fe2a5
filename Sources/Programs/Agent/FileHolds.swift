internal import AWSClient
internal import SecretReader
internal import Synchronization

/// Holds the database logins in the agent's files, and those that they had since the application's last reload.
///
/// It outlives a change of the configuration. The hold lapses after the agent has stopped, so that the agent's restart
/// leaves no gap for an application that keeps running.
final class FileHolds: Sendable {
    private struct State {
        var writtenByPath: [String: Set<HeldVersion>] = [:]
        var held: Set<HeldVersion> = []
    }

    let holder: Holder
    private let state = Mutex(State())

    init(_ settings: ClientSettings) { holder = Holder(client: Holder.client(settings), program: "conclave-agent") }

    func record(_ versions: Set<HeldVersion>, in path: String) { state.withLock { $0.writtenByPath[path] = versions } }

    /// - Parameter paths: The files that the agent keeps.
    func update(paths: Set<String>, needsReload: Bool) {
        state.withLock { state in
            state.writtenByPath = state.writtenByPath.filter { paths.contains($0.key) }
            state.held = Set(state.writtenByPath.values.joined()).union(needsReload ? state.held : [])
            holder.hold(state.held)
        }
    }
}
