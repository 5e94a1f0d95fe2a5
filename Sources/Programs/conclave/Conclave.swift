internal import Agent
internal import ArgumentParser
internal import Audit
internal import COpenSSL
internal import CommandLine
internal import Dev
internal import EntryPoint
internal import Everyday
internal import Exposure
internal import Glibc
internal import Import
internal import Kubernetes
internal import Launcher
internal import Login
internal import Operator
internal import Recovery
internal import Rotation
internal import Runner
internal import SignIn

/// The program: `conclave serve` runs a node, `conclave setup` sets one up.
@main
struct Conclave: AsyncParsableCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "conclave",
        abstract: "A secrets manager that you run yourself and that speaks the AWS Secrets Manager API.",
        discussion: "Example:\n  conclave dev",
        version: Release.version,
        groupedSubcommands: HelpGroups.grouping(
            [
                DevCommand.self, ServeCommand.self, StatusCommand<Self>.self, ClusterGroup.self, ConnectionHelp.self,
                AgentCommands.self, FunctionGroup.self, RotationCommandGroup.self,
                ImportCommands.self, LoginCommand.self, LogoutCommand.self, WhoamiCommand.self, OperatorGroup.self,
                SecretGroup.self,
                RenderCommand.self, RunCommand.self, CompletionCommand<Self>.self, DumpReferenceCommand.self,
                SetupCommand.self, WithCommand.self, TopLevelCheckCommand.self, SignInGroup.self,
            ] + capabilities.flatMap { $0.commands }
        ))

    static func main() async {
        // Threads still use OpenSSL while the process exits, and would crash on the locks that its cleanup frees.
        OPENSSL_init_crypto(UInt64(OPENSSL_INIT_NO_ATEXIT), nil)
        await EntryPoint.run(
            Self.self, checking: SystemLibraries.check,
            preparing: { try ($0 as? any NodeFilesCommand)?.switchToServiceUser() },
            advising: { message in
                guard message.contains("no cluster to ask"), (try? DataDirectory(flag: nil))?.isPackaged == true,
                    geteuid() == 0
                else { return nil }
                return "On a node too, this command calls the API. Run it without sudo, after 'conclave login URL' or "
                    + "with the variables of an access key, as setup printed them."
            },
            explainParseError: { message in
                message.hasPrefix("Unknown option '--endpoint-url")
                    ? "--endpoint-url does not apply: \(DataDirectory.nodeOnlyHint), with --data-dir" : nil
            })
    }
}

/// Commands for the people who run a cluster.
struct OperatorGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "operator", abstract: "Set up and maintain nodes, accounts and identity providers.",
        subcommands: sorted(
            [OperatorInit.self, CheckCommand.self, RotateKeys.self, RotateAuthority.self, Compact.self]
                + Conclave.capabilities.flatMap { $0.operatorCommands },
            inOrder: """
                init check account provider seal rotate-keys rotate-authority close open find-value snapshot resume \
                undo compact
                """))
}

struct ClusterGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Inspect the cluster and change its members.",
        subcommands: sorted(
            ClusterCommands.all + [ClusterPods.self, ClusterRecover<Conclave>.self],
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

struct SignInGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sign-in",
        abstract: "Let people sign in with their company's account; list and end their sessions.",
        discussion: "Example:\n  conclave sign-in grant --group payments --role payments",
        subcommands: SignInCommands.subcommands + [EndSessionsCommand<KnownPeople>.self])
}

struct RotationCommandGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotation",
        abstract: "Show, retry, abandon and check rotations, and resume them after a promotion.",
        subcommands: RotationCommands.subcommands + [RotationResume.self])
}

/// Sorts commands into the order shown by `--help`. Commands missing from `names` come last.
private func sorted(_ commands: [any ParsableCommand.Type], inOrder names: String) -> [any ParsableCommand.Type] {
    let order = names.split(separator: " ").map(String.init)
    func rank(_ command: any ParsableCommand.Type) -> Int {
        command.configuration.commandName.flatMap(order.firstIndex(of:)) ?? order.count
    }
    return commands.sorted { rank($0) < rank($1) }
}
