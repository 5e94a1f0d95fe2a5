internal import CommandLine
internal import Glibc
internal import Processes

/// How the containers of an install wait for each other. They never give up: Kubernetes would only start them again, and later each time.
enum InstallWait {
    /// Why an attempt must be repeated.
    struct NotYet: Error, CustomStringConvertible {
        let description: String

        init(_ description: String) { self.description = description }
    }

    /// The first process of a container ignores SIGTERM unless it asks for the signal. Every step of an install can be cut short.
    static func endAtSignal() {
        let process = ProcessEvents()
        Task.detached { for await event in process.events where event == .stop { _exit(1) } }
    }

    /// Repeats `attempt` each second until it throws nothing, and logs each new reason.
    static func until<Value>(_ attempt: () async throws -> Value) async throws -> Value {
        var said = ""
        while true {
            do { return try await attempt() } catch {
                if "\(error)" != said { FileHandles.say("waiting: \(error)") }
                said = "\(error)"
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}
