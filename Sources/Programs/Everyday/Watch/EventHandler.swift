internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Logging
internal import Processes

/// The action that `conclave secret watch` takes for each event.
enum EventHandler: Sendable {
    case printEvent(OutputFormat)
    /// A command line for /bin/sh. It inherits the credentials, since it usually reads the secret.
    case command(String)

    /// Prints the event or runs the command. A command is retried until it succeeds; later events wait in the cluster
    /// meanwhile.
    ///
    /// - Throws: `CancellationError`.
    func handle(_ event: WatchEvent, logger: Logger) async throws {
        switch self {
        case .printEvent(let format): FileHandles.print(format == .json ? JSONText.line(event) : event.text)
        case .command(let text):
            var retry = RetrySchedule(nextRunAt: .now)
            while let problem = try await Self.run(text, for: event) {
                logger.warning(
                    "the command failed; retrying", metadata: ["secret": "\(event.name ?? "")", "reason": "\(problem)"])
                retry.recordFailure(at: .now, jitter: .random(in: 0...1))
                try await Task.sleep(until: retry.nextRunAt)
            }
        }
    }

    /// - Returns: The reason that the command failed; nil on success.
    private static func run(_ text: String, for event: WatchEvent) async throws -> String? {
        try Task.checkCancellation()
        let command: RunningCommand
        do throws(CommandFailure) { command = try start(text, for: event) } catch { return error.description }
        guard let exitStatus = await command.waitForExit() else {
            command.terminate()
            throw CancellationError()
        }
        return exitStatus == .ended(.success) ? nil : "it \(exitStatus)"
    }

    private static func start(_ text: String, for event: WatchEvent) throws(CommandFailure) -> RunningCommand {
        let input = try OwnedDescriptor.inMemory([SecretBytes(utf8: JSONText.line(event))])
        let variables = event.environmentVariables
        let entries = variables.map { strdup("\($0.key)=\($0.value)") }
        defer {
            for entry in entries { free(entry) }
            withExtendedLifetime(input) {}
        }
        let environment = EnvironmentVariables.entries { variables[$0] == nil } + entries + [nil]
        return try RunningCommand(text, environment: environment, input: input.rawValue, output: STDOUT_FILENO)
    }
}
