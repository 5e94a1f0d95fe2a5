internal import ArgumentParser
internal import CommandLine
internal import Operator

/// `conclave operator account ...`: manages the accounts of a running cluster through a node on this machine.
struct AccountCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "account", abstract: "Create, disable and enable accounts, and create their root keys.",
        subcommands: [Create.self, List.self, Disable.self, Enable.self, RootKey.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create an account and its first root key, which is shown once.",
            discussion: "Example:\n  conclave operator account create --name payments --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The account's number, 12 digits. Chosen at random if not given.")
        var id: String?
        @Option(help: "An alias for the account: 3 to 63 lower-case letters, digits and hyphens.")
        var name: String?

        func run() async throws {
            try NewAccessKeyOutput { try node.send(CreateAccountRequest(number: id, alias: name)) }.show(node.format)
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the accounts with their names, states and root keys.",
            discussion: "Example:\n  conclave operator account list --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            try node.sendAndPrint(ListAccountsRequest(), text: \.text)
        }
    }

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable",
            abstract: "Disable an account: nobody can call with any of its keys. Its secrets stay.",
            discussion: """
                If a region that shares the account has not confirmed, the command names it, and the exit status is 1.

                Example:
                  conclave operator account disable 123456789012 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The account, 12 digits.")
        var id: String

        func run() async throws {
            try node.send(SetAccountDisabledRequest(isDisabled: true, account: id))
            try node.printRevocation(
                "The account \(id) is disabled: its keys are refused on every node. 'conclave operator account enable \(id)' opens it again.",
                in: id
            )
        }
    }

    struct Enable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "enable", abstract: "Enable an account again. Its keys work as before.",
            discussion: "Example:\n  conclave operator account enable 123456789012 --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The account, 12 digits.")
        var id: String

        func run() async throws {
            try node.send(SetAccountDisabledRequest(isDisabled: false, account: id))
            node.printSuccess("The account \(id) is open.")
        }
    }

    struct RootKey: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "root-key",
            abstract: "Create another root key for an account, which is shown once; or deactivate one with --disable.",
            discussion: """
                The other root keys keep working. Deactivate a key that is lost: it cannot be activated again. \
                If a region that shares the account has not confirmed that, the command names it, and the exit status \
                is 1.

                Example:
                  conclave operator account root-key 123456789012 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The account, 12 digits.")
        var id: String
        @Option(name: .customLong("disable"), help: "Deactivate this root key instead of creating one.")
        var oldKey: String?

        func run() async throws {
            guard let oldKey else {
                return try NewAccessKeyOutput { try node.send(CreateRootKeyRequest(account: id)) }.show(node.format)
            }
            try node.send(DisableRootKeyRequest(keyID: oldKey, account: id))
            try node.printRevocation("The root key \(oldKey) is deactivated.", in: id, accessKey: oldKey)
        }
    }
}

/// The answer to ``ListAccountsRequest``.
struct AccountList: Codable, Sendable {
    let accounts: [AccountOverview]

    var text: String {
        TextTable.text(
            ["ACCOUNT", "NAME", "STATE", "ROOT KEYS"],
            accounts.map { account in
                let keys = account.rootKeys.map { $0.id + ($0.isActive ? "" : " (inactive)") }
                return [
                    account.account, account.alias ?? "-", account.state.rawValue,
                    keys.isEmpty ? "none" : keys.joined(separator: ", "),
                ]
            })
    }
}
