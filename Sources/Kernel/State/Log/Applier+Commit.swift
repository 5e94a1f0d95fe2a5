extension Applier {
    /// Commits the applied entries, for code that reads the whole state. An idle node would otherwise commit new values
    /// only after some seconds.
    ///
    /// The wait is bounded, since a node whose disk hangs or whose state is damaged must still answer.
    package func commitAppliedEntries(timeoutSeconds: Double = 1) async {
        guard !isEverythingVisible, busySeconds < timeoutSeconds else { return }
        let (events, continuation) = AsyncStream.makeStream(of: Void.self)
        whenVisibleOrStalled(nil) { _ in continuation.finish() }
        let timer = Task {
            try? await Task.sleep(for: .seconds(timeoutSeconds))
            continuation.finish()
        }
        for await _ in events {}
        timer.cancel()
    }
}
