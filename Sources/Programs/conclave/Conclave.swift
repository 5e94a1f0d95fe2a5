internal import Agent
internal import ArgumentParser
internal import Audit
internal import CommandLine
internal import Crypto
internal import Dev
internal import Everyday
internal import Glibc
internal import Import
internal import Kubernetes
internal import Launcher
internal import Login
internal import Operator
internal import Rotation
internal import Runner

/// The program: `conclave serve` runs a node, `conclave operator ...` sets one up.
@main
struct Conclave: AsyncParsableCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "conclave",
        abstract: "A secrets manager that you run yourself and that speaks the AWS Secrets Manager API.",
        discussion: "Example:\n  conclave dev",
        version: Release.version,
        groupedSubcommands: HelpGroups.grouping(
            [
                DevCommand.self, ServeCommand.self, StatusCommand.self, ClusterGroup.self, ConnectionHelp.self,
                AgentCommands.self, FunctionGroup.self,
                ImportCommands.self, LoginCommand.self, LogoutCommand.self, WhoamiCommand.self, OperatorGroup.self,
                SecretGroup.self,
                RenderCommand.self, RunCommand.self, CompletionCommand.self,
            ] + capabilities.flatMap { $0.commands }
        ))

    static func main() async {
        let isRunCommand = RunCommand.saveInitialProcessState()
        // Harden the process before any key is read or any file is opened.
        ProcessHardening.apply(keepsHardCoreLimit: isRunCommand)
        signal(SIGPIPE, SIG_IGN)
        let arguments = OlderSpellings.replaced(in: Array(Swift.CommandLine.arguments.dropFirst()))
        do {
            var command = try await parseCommand(arguments)
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
        } catch {
            // An error may quote user-supplied text, so it is printed here instead of by ArgumentParser.
            let refusal = (error as? ValidationError).map { HelpText.usageError($0, of: arguments, under: Self.self) }
            let message = ConnectionHelp.shortening(refusal ?? fullMessage(for: error, columns: nil), for: arguments)
            let status = exitCode(for: error)
            let text = status.isSuccess ? HelpText.endingWithExample(message, of: Self.self) : message
            if !text.isEmpty {
                _ = FileHandles.write(text + "\n", to: status.isSuccess ? STDOUT_FILENO : STDERR_FILENO)
            }
            Glibc.exit(status.rawValue)
        }
    }

    private static func parseCommand(_ arguments: [String]) async throws -> any ParsableCommand {
        try VersionOption.check(arguments, of: Self.self)
        if let get = await SecretCommands.parseGet(arguments) { return get }
        do {
            return try await asyncParseAsRoot(arguments)
        } catch let error where message(for: error).hasPrefix("Unknown option '--endpoint-url") {
            throw ValidationError("--endpoint-url does not apply: \(DataDirectory.nodeOnlyHint), with --data-dir")
        } catch let error where !exitCode(for: error).isSuccess {
            let suggestion = CommandSuggestion.message(for: arguments, of: Self.self)
            throw suggestion.map { ValidationError($0) } ?? error
        }
    }
}

/// Commands for the people who run a cluster.
struct OperatorGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "operator", abstract: "Set up and maintain nodes, accounts and identity providers.",
        subcommands: sorted(
            [OperatorInit.self, CheckCommand.self, RotateKeys.self, RotateAuthority.self, Compact.self]
                + Conclave.capabilities.flatMap { $0.operatorCommands },
            inOrder: "init check account provider seal rotate-keys rotate-authority close open snapshot compact"))
}

struct ClusterGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Inspect the cluster and change its members.",
        subcommands: sorted(
            ClusterCommands.all(of: Conclave.self) + [ClusterPods.self, ClusterRecover.self],
            inOrder: "status members authority token pods"))
}

struct SecretGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret", abstract: "Read, write, find and delete secrets.",
        subcommands: SecretCommands.all + [SecretUsage.self])
}

struct FunctionGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "function", abstract: "Register the functions that rotate secrets, and run them.",
        subcommands: FunctionCommands.subcommands + [RunnerCommand.self])
}

/// Sorts commands into the order shown by `--help`. Commands missing from `names` come last.
private func sorted(_ commands: [any ParsableCommand.Type], inOrder names: String) -> [any ParsableCommand.Type] {
    let order = names.split(separator: " ").map(String.init)
    func rank(_ command: any ParsableCommand.Type) -> Int {
        command.configuration.commandName.flatMap(order.firstIndex(of:)) ?? order.count
    }
    return commands.sorted { rank($0) < rank($1) }
}
