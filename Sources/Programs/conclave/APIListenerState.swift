internal import Synchronization

/// Tracks whether the API port is accepting connections. Thread-safe.
final class APIListenerState: Sendable {
    private let listens = Atomic<Bool>(false)

    var isListening: Bool {
        get { listens.load(ordering: .relaxed) }
        set { listens.store(newValue, ordering: .relaxed) }
    }
}
