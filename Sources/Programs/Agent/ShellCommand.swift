internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Processes

/// An operator's command, run by /bin/sh.
///
/// It gets the agent's environment without the agent's own access key or token, writes all output to standard error,
/// and inherits no other open files. It inherits the umask 077, so any copy that it makes of a secret is private.
struct ShellCommand: Sendable {
    private static let hiddenVariables = [
        "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", EnvironmentVariables.appToken,
        EnvironmentVariables.appTokenFile, SystemdNotifier.socketVariable,
    ]

    let text: String

    func start() throws(ClientFailure) -> Running {
        var environment = EnvironmentVariables.entries { !Self.hiddenVariables.contains($0) }
        // Without the token, a nested conclave would act as the person who has signed in on this machine.
        let blocksFallback = EnvironmentVariables.appTokenVariable != nil
        let entry = blocksFallback ? strdup("\(EnvironmentVariables.noFallbackProfile)=1") : nil
        defer { free(entry) }
        if let entry { environment.insert(entry, at: 0) }
        do throws(CommandFailure) {
            // Standard output is reserved for the agent's own output.
            return Running(command: try RunningCommand(text, environment: environment + [nil], output: STDERR_FILENO))
        } catch { throw ClientFailure(error.description) }
    }

    /// A started command. It must be waited for, or it remains as a zombie process.
    struct Running: Sendable {
        fileprivate let command: RunningCommand

        /// Waits for the command to exit.
        ///
        /// - Returns: A failure unless the exit status is 0; nil if the task is cancelled first, in which case the
        ///   command keeps running and can be waited for again.
        func waitForExit() async -> Result<Void, ClientFailure>? {
            guard let exitStatus = await command.waitForExit() else { return nil }
            return exitStatus == .ended(.success)
                ? .success(())
                : .failure(ClientFailure("the reload command \(exitStatus)", isRetryable: exitStatus == .timedOut))
        }
    }
}
