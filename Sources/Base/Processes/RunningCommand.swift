package import CommandLine
internal import Glibc

/// A user's command, run by /bin/sh for at most a minute. The caller must wait for it, or it remains a zombie.
package struct RunningCommand: Sendable {
    private static let timeout = Swift.Duration.seconds(60)

    package enum ExitStatus: Equatable, Sendable, CustomStringConvertible {
        case ended(ProcessExit)
        case timedOut

        /// Completes a sentence that begins with the command.
        package var description: String {
            switch self {
            case .ended(let exit): exit.description
            case .timedOut: "took too long and was killed"
            }
        }
    }

    private let process: pid_t
    private let deadline: ContinuousClock.Instant

    /// Starts the command using ``ChildProcess``.
    package init(_ text: String, environment: [UnsafeMutablePointer<CChar>?], input: CInt? = nil, output: CInt)
        throws(CommandFailure)
    {
        process = try ChildProcess.start(
            "/bin/sh", ["-c", text], environment: environment, input: input, output: output, error: STDERR_FILENO)
        deadline = .now + Self.timeout
    }

    /// Waits for the command to exit. On timeout, kills its whole process group.
    ///
    /// - Returns: Nil if the task is cancelled first. The command then keeps running, and can be waited for again.
    package func waitForExit() async -> ExitStatus? {
        var status: CInt = 0
        while waitpid(process, &status, WNOHANG) == 0 {
            guard ContinuousClock.now < deadline else {
                kill(-process, SIGKILL)
                ChildProcess.wait(for: process)
                return .timedOut
            }
            do { try await Task.sleep(for: .milliseconds(20)) } catch { return nil }
        }
        return .ended(ProcessExit(waitStatus: status))
    }

    /// Sends SIGTERM to the command's process group.
    package func terminate() { kill(-process, SIGTERM) }
}
