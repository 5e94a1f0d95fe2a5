internal import AccessRequestClient
internal import ArgumentParser
internal import Explain
internal import Exposure
internal import IAM

/// `conclave access ...`: grants and explains access, and registers the keys of trusted identity providers.
struct AccessCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "access",
        abstract:
            "Grant and request rights to secrets; give applications keys; find out who may do what, and why; register the keys of identity providers.",
        subcommands: [Grant.self, Revoke.self, List.self, AccessKeyCommands.self] + RequestCommands.all
            + [OffboardCommand.self, ExplainCommand.self, WhoCanCommand.self, ProviderKeysCommand.self])
}
