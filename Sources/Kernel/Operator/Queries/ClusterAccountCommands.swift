internal import API
internal import ArgumentParser
package import AuditRecords
internal import CommandLine
internal import Node
internal import State

struct ShowClusterAccountRequest: AdminRequest {
    static let path = ["clusterAccount", "_0", "show"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> ClusterAccountAnswer {
        try await node.member.catchUp()
        return ClusterAccountAnswer(account: try node.store.clusterAccount()?.description)
    }
}

package struct SetClusterAccountRequest: AdminRequest {
    /// Nil unsets the cluster account.
    let account: String?

    enum CodingKeys: String, CodingKey { case account = "_0" }

    package static let path = ["clusterAccount", "_0", "set"]
    package static let impact = AdminImpact.harmless
    package var auditFields: AuditFields? {
        AuditFields(
            .write, account == nil ? KernelAuditAction.unsetClusterAccount : .setClusterAccount, ["account": account])
    }

    package init(account: String?) { self.account = account }

    package func answer(on node: NodeContext) async throws -> ClusterAccountAnswer {
        try await node.member.catchUp()
        let id = try account.map { text in
            guard let id = AccountID(text) else {
                throw CommandFailure("'\(text)' is not the number of an account, which has twelve digits")
            }
            guard try node.store.accounts().contains(id) else { throw CommandFailure.noAccount(id) }
            return id
        }
        let outcome = try await node.member.proposeAndWait(Command(ClusterAccountCommand(id)))
        guard outcome == .done else { throw CommandFailure("the cluster's account cannot be changed: \(outcome)") }
        return ClusterAccountAnswer(account: try node.store.clusterAccount()?.description)
    }
}

package struct ClusterAccountAnswer: Codable, Sendable {
    let account: String?

    fileprivate var text: String {
        account.map { "The account \($0) is the cluster's: its callers may look at all accounts of this region.\n" }
            ?? "No account is the cluster's: each caller sees its own account only.\n"
    }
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

            func run() async throws { try node.sendAndPrint(ShowClusterAccountRequest(), text: \.text) }
        }

        struct SetAccount: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "set", abstract: "Make an account the cluster's, in place of any other.",
                discussion: "Example:\n  conclave cluster account set 123456789012")
            @OptionGroup var node: LocalNodeOptions
            @Argument(help: "The number of the account.")
            var account: String

            func run() async throws { try node.sendAndPrint(SetClusterAccountRequest(account: account), text: \.text) }
        }

        struct Unset: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "unset",
                abstract: "Let every caller see its own account only.",
                discussion: "Example:\n  conclave cluster account unset")
            @OptionGroup var node: LocalNodeOptions

            func run() async throws { try node.sendAndPrint(SetClusterAccountRequest(account: nil), text: \.text) }
        }
    }
}
