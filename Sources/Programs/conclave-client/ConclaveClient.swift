internal import AccessRequestClient
internal import Agent
internal import ArgumentParser
internal import CommandLine
internal import EntryPoint
internal import Everyday
internal import Import
internal import Launcher
internal import Login
internal import TLS

/// The commands of `conclave` that applications and their developers need, as a small static executable.
@main
struct ConclaveClient: AsyncParsableCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: installedName,
        abstract: "Read and write the secrets of a Conclave cluster, and pass them to programs.",
        discussion: """
            This is the client. The server and the operator's commands are in the full 'conclave' executable.

            Example:
              conclave run --prefix prod/shop/ -- ./app
            """,
        version: Release.version,
        subcommands: [
            SecretGroup.self, RunCommand.self, WithCommand.self, RenderCommand.self, AgentCommands.self,
            LoginCommand.self,
            LogoutCommand.self, WhoamiCommand.self, AccessGroup.self, ImportCommands.self, CompletionCommand<Self>.self,
            ConnectionHelp.self,
        ])

    /// The client may be installed as `conclave`, so that scripts work with either executable. Help and shell
    /// completion then use that name.
    private static var installedName: String {
        Swift.CommandLine.arguments.first?.split(separator: "/").last == "conclave" ? "conclave" : "conclave-client"
    }

    static func main() async {
        if Swift.CommandLine.arguments.dropFirst().starts(with: ["secret", "get"]) { preloadOpenSSL() }
        await EntryPoint.run(Self.self)
    }

    /// OpenSSL loads its algorithms when the first context is made, which takes a sixth of a `secret get`. Another
    /// thread does that while this one parses the arguments. Exiting meanwhile is safe, because CStaticStartup turns off
    /// OpenSSL's cleanup at exit.
    private static func preloadOpenSSL() {
        // Trusting no CA fails, but only after the loading, and reads no file.
        Task.detached { _ = try? TLSContext.apiClient(trusting: "") }
    }
}

struct SecretGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret", abstract: "Read, write, find and delete secrets.", subcommands: SecretCommands.all)
}

struct AccessGroup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "access", abstract: "Request access to secrets, and answer requests.",
        subcommands: RequestCommands.all)
}
