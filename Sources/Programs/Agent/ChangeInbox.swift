internal import SecretReader
internal import Synchronization

/// Collects the changes that a watcher reports while the agent is busy. Thread-safe, but only one task may wait.
final class ChangeInbox: Sendable {
    struct PendingChanges {
        /// Any secret may have changed.
        var affectsAll = false
        var names: Set<String> = []
        /// Nil unless the watcher has reported.
        var isWatchSlow: Bool?

        /// Matches by substring, since an ARN contains its secret's name. A false match costs one unnecessary read.
        func affects(_ file: ManagedFile) -> Bool {
            affectsAll || file.secretIDs.contains { id in names.contains { id.contains($0) } }
        }
    }

    private let pending = Mutex(PendingChanges())
    private let wakeUps = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// Collects the watcher's events until the task is cancelled.
    func fill(from watcher: SecretWatcher) async {
        var watcher = watcher
        while let event = await watcher.next() { add(event, isWatchSlow: watcher.isSlow) }
    }

    func add(_ event: SecretWatcher.Event, isWatchSlow: Bool = false) {
        pending.withLock { pendingChanges in
            pendingChanges.isWatchSlow = isWatchSlow
            switch event {
            case .readAgain: pendingChanges.affectsAll = true
            case .changed(let changes): pendingChanges.names.formUnion(changes.map(\.name))
            }
        }
        wakeUps.continuation.yield()
    }

    func take() -> PendingChanges { pending.withLock { exchange(&$0, with: PendingChanges()) } }

    /// Returns at the deadline, or earlier if a change arrives or the task is cancelled.
    func wait(until deadline: ContinuousClock.Instant) async {
        let timer = Task { [continuation = wakeUps.continuation] in
            try await Task.sleep(until: deadline)
            continuation.yield()
        }
        defer { timer.cancel() }
        for await _ in wakeUps.stream { break }
    }
}
