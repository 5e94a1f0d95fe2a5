internal import API
internal import ArgumentParser
package import AuditRecords
internal import CommandLine
internal import Node
internal import State

/// The admin socket requests of `conclave cluster account`. The response body is a ``ClusterAccountResponse``.
package enum ClusterAccountRequest: AdminRequest {
    case show
    /// Nil unsets the cluster account.
    case set(String?)

    package static var jsonWrapperKey: String? { "clusterAccount" }
    package var timeoutSeconds: Int { 60 }

    package var auditFields: AuditFields? {
        guard case .set(let account) = self else { return nil }
        return AuditFields(
            .write, account == nil ? KernelAuditAction.unsetClusterAccount : .setClusterAccount, ["account": account])
    }

    func answer(on node: NodeContext) async throws -> AdminHandler.Response {
        try await node.member.catchUp()
        if case .set(let text) = self {
            let account = try text.map { text in
                guard let account = AccountID(text) else {
                    throw CommandFailure("'\(text)' is not the number of an account, which has twelve digits")
                }
                guard try node.store.accounts().contains(account) else { throw CommandFailure.noAccount(account) }
                return account
            }
            let outcome = try await node.member.proposeAndWait(Command(ClusterAccountCommand(account)))
            guard outcome == .done else { throw CommandFailure("the cluster's account cannot be changed: \(outcome)") }
        }
        return AdminHandler.Response(
            json: ClusterAccountResponse(account: try node.store.clusterAccount()?.description))
    }
}

private struct ClusterAccountResponse: Codable {
    let account: String?
}

extension ClusterCommands {
    /// `conclave cluster account`: selects the account whose callers see the whole cluster over the API.
    struct Account: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "account",
            abstract: "Name the account whose callers may look at the whole cluster over the API.",
            discussion: """
                Its callers still need the right of each command. They gain no right to a value, and none to change anything.

                Example:
                  conclave cluster account set 123456789012
                """,
            subcommands: [Show.self, SetAccount.self, Unset.self], defaultSubcommand: Show.self)

        struct Show: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "show", abstract: "Show the cluster's account.",
                discussion: "Example:\n  conclave cluster account show")
            @OptionGroup var node: LocalNodeOptions

            func run() async throws { try sendAndPrint(.show, node) }
        }

        struct SetAccount: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "set", abstract: "Make an account the cluster's, in place of any other.",
                discussion: "Example:\n  conclave cluster account set 123456789012")
            @OptionGroup var node: LocalNodeOptions
            @Argument(help: "The number of the account.")
            var account: String

            func run() async throws { try sendAndPrint(.set(account), node) }
        }

        struct Unset: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "unset",
                abstract: "Let every caller see its own account only.",
                discussion: "Example:\n  conclave cluster account unset")
            @OptionGroup var node: LocalNodeOptions

            func run() async throws { try sendAndPrint(.set(nil), node) }
        }

        private static func sendAndPrint(_ request: ClusterAccountRequest, _ node: LocalNodeOptions) throws {
            let json = try node.sendRequest(request)
            if node.format == .json { return FileHandles.print(json) }
            let account = try JSONText.value(ClusterAccountResponse.self, from: json).account
            FileHandles.print(
                account.map {
                    "The account \($0) is the cluster's: its callers may look at all accounts of this region.\n"
                }
                    ?? "No account is the cluster's: each caller sees its own account only.\n")
        }
    }
}
