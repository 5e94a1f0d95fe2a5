internal import Synchronization

/// Tracks whether the API port is accepting connections. Thread-safe.
final class APIListenerState: Sendable {
    private let listeningFlag = Atomic<Bool>(false)

    var isListening: Bool {
        get { listeningFlag.load(ordering: .relaxed) }
        set { listeningFlag.store(newValue, ordering: .relaxed) }
    }
}
