internal import CommandLine
internal import Glibc
internal import Processes

/// Retry loop in which the containers of an install wait for each other. They never give up, since Kubernetes would
/// only restart them with a growing backoff.
enum InstallWait {
    /// The reason why an attempt must be retried.
    struct NotReady: Error, CustomStringConvertible {
        let description: String

        init(_ description: String) { self.description = description }
    }

    /// Exits on a stop signal. A container's PID 1 ignores SIGTERM unless it installs a handler. Every install step is
    /// safe to interrupt.
    static func exitOnSignal() {
        let process = ProcessEvents()
        Task.detached { for await event in process.events where event == .stop { _exit(1) } }
    }

    /// Retries `attempt` every second until it succeeds, and logs the error whenever it changes.
    static func retry<Value>(_ attempt: () async throws -> Value) async throws -> Value {
        var lastError = ""
        while true {
            do { return try await attempt() } catch {
                if "\(error)" != lastError { FileHandles.printToStandardError("waiting: \(error)") }
                lastError = "\(error)"
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}
