internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Everyday
internal import Glibc
internal import Launcher

/// The `main` of both `conclave` and `conclave-client`: hardens the process, runs a command, and prints its error.
package enum EntryPoint {
    /// - Parameter check: Throws if the parsed command cannot run on this system.
    /// - Parameter prepare: Runs just before the parsed command.
    /// - Parameter advise: Given the message of a failed command, returns a line to print after it.
    /// - Parameter explainParseError: Given the parser's message, returns a better one, or nil to keep it.
    package static func run<Root: AsyncParsableCommand & Sendable>(
        _ root: Root.Type, checking check: @Sendable (any ParsableCommand.Type) throws -> Void = { _ in },
        preparing prepare: (any ParsableCommand) throws -> Void = { _ in },
        advising advise: (String) -> String? = { _ in nil },
        explainParseError: @Sendable (String) -> String? = { _ in nil }
    ) async {
        let startsProgram = RunCommand.saveInitialProcessState()
        // Harden the process before any key is read or any file is opened.
        ProcessHardening.apply(keepsHardCoreLimit: startsProgram)
        signal(SIGPIPE, SIG_IGN)
        await DetachedHolder.runIfStarted()
        var arguments = Array(Swift.CommandLine.arguments.dropFirst())
        do {
            arguments = try ProgramArguments.separated(in: arguments)
            try TokenArguments.check(arguments)
            var command = try await parse(arguments, under: root, check, explainParseError)
            try RepeatedOptions.check(arguments, of: type(of: command))
            try prepare(command)
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
        } catch {
            // An error may quote user-supplied text, so it is printed here instead of by ArgumentParser.
            let refusal = (error as? ValidationError).map { HelpText.usageError($0, of: arguments, under: root) }
            let message = ConnectionHelp.shortening(
                refusal ?? root.fullMessage(for: error, columns: nil), for: arguments)
            let status = root.exitCode(for: error)
            if status.isSuccess {
                let text = namingProgram(root, in: HelpText.completing(message, of: root))
                if !text.isEmpty { _ = FileHandles.write(text + "\n") }
            } else if !message.isEmpty {
                FileHandles.printToStandardError(
                    ConnectionFlags(in: arguments).addingReminder(toError: AccessDenial.rewording(message)))
                if let advice = advise(message) { FileHandles.printToStandardError(advice) }
            }
            if status.isSuccess, let suggestion = CommandSuggestion.message(forHelp: arguments, of: root) {
                FileHandles.printToStandardError("\n" + suggestion)
            }
            if message == root.configuration.version, let notice = Release.quickBuildNotice {
                FileHandles.printToStandardError(notice)
            }
            Glibc.exit(status.rawValue)
        }
    }

    private static func parse<Root: AsyncParsableCommand & Sendable>(
        _ arguments: [String], under root: Root.Type, _ check: @Sendable (any ParsableCommand.Type) throws -> Void,
        _ explainParseError: @Sendable (String) -> String?
    ) async throws -> any ParsableCommand {
        try VersionOption.check(arguments, of: root)
        if let get = await SecretCommands.parseGet(arguments) { return get }
        let command: any ParsableCommand
        do {
            command = try await root.asyncParseAsRoot(arguments)
        } catch let error where !root.exitCode(for: error).isSuccess {
            let explanation =
                explainParseError(root.message(for: error)) ?? CommandSuggestion.message(for: arguments, of: root)
            throw explanation.map { ValidationError($0) } ?? error
        }
        try check(type(of: command))
        return command
    }

    /// Help texts are written for `conclave`. This puts the program's own name before the commands that it has.
    private static func namingProgram(_ root: any ParsableCommand.Type, in help: String) -> String {
        guard root._commandName != "conclave" else { return help }
        return (root.configuration.subcommands.map { $0._commandName } + ["help"]).reduce(help) {
            $0.replacing("conclave \($1)", with: "\(root._commandName) \($1)")
        }
    }
}
