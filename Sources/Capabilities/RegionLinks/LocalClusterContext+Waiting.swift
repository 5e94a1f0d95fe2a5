internal import State

extension LocalClusterContext {
    private static let pollInterval = Duration.milliseconds(100)

    /// Lets an operator's command wait for the leader's work. Returns false after the timeout.
    package func wait(for timeout: Duration, until condition: () throws -> Bool) async throws -> Bool {
        let deadline = runtime.now + timeout
        while try !condition() {
            guard runtime.now < deadline else { return false }
            try await runtime.sleep(for: Self.pollInterval)
            await handle.waitUntilVisibleOrStalled()
        }
        return true
    }
}
