internal import ArgumentParser
internal import CommandLine
internal import Operator

/// `conclave region accounts ...`: shares accounts and their identities between paired regions.
struct RegionAccountsCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "accounts",
        abstract: "Have the same accounts, users, roles, policies and access keys in several regions.",
        discussion:
            "One region is their home: run 'share' there. The others hold them read-only: run 'follow' in each.",
        subcommands: [Show.self, Share.self, Follow.self, Replace.self, Leave.self])

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show which region is home, and which accounts here follow it.",
            discussion: "Example:\n  conclave region accounts show --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws { try node.sendAndPrint(ShowSharedAccountsRequest(), text: \.text) }
    }

    struct Share: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "share",
            abstract: "Make this region the home of the accounts, and send them to a paired region.",
            discussion: """
                The region gets every access key, root keys too. With them its operators can read and change all secrets here.

                Example:
                  conclave region accounts share eu-west-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region.")
        var region: String

        func run() async throws {
            let revokedKeys = try node.locallyRevokedKeys(of: nil)
            try node.send(ShareAccountsRequest(region: region.trimmed))
            if let revokedKeys {
                FileHandles.printToStandardError(
                    "Warning: access keys that were revoked here stop working there once it follows: \(revokedKeys).")
            }
            node.printSuccess(
                "Region \(region.trimmed) gets the accounts, once it follows this one. Run there: "
                    + "conclave region accounts follow \(try DataDirectory(flag: node.dataDir).region())")
            FileHandles.printToStandardError(
                "Warning: it gets every access key, root keys included. "
                    + "With them, its operators can read and change all secrets here.")
        }
    }

    struct Follow: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "follow", abstract: "Replicate the accounts of a paired region here, read-only.",
            discussion: """
                That region's keys then work here, for all secrets of their accounts. Nothing is lost: root keys stay, and an account that has users, roles or \
                policies here, or keys that you revoked after 'leave', stays as it is until 'replace'.

                Example:
                  conclave region accounts follow us-east-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The home region.")
        var region: String

        func run() async throws {
            try node.send(FollowAccountsRequest(region: region.trimmed))
            node.printSuccess(
                "The accounts that region \(region.trimmed) shares will arrive. To see them: conclave region accounts show"
            )
        }
    }

    struct Replace: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replace",
            abstract: "Replace the identities that a contested account has here with those of the home region.",
            discussion: "Example:\n  conclave region accounts replace 123456789012 --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The account, 12 digits.")
        var account: String
        @Flag(
            help:
                "Let the home's keys that you revoked here after 'leave' work again, instead of deactivating them everywhere."
        )
        var keepHomeKeys = false
        @OptionGroup var confirmation: Confirmation<DataLossConsent>

        func run() async throws {
            if let keys = try node.locallyRevokedKeys(of: account) {
                let effect =
                    keepHomeKeys
                    ? "will work again if the home has them"
                    : "will be deactivated in ALL regions, unless you pass --keep-home-keys"
                FileHandles.printToStandardError("Warning: access keys that were revoked here \(effect): \(keys).")
            }
            if !confirmation.isConfirmed {
                let plan =
                    "The users, groups, roles and policies of the account \(account) here will be lost. Its secrets and root keys stay.\n"
                try CommandReport(["done": false], verbatim: ColouredText(plan)).print(as: node.format)
            }
            guard try confirmation.confirm(typing: account, node.format) else { return }
            try node.send(ReplaceAccountRequest(account: account, keepsHomeKeys: keepHomeKeys))
            node.printSuccess("The account \(account) will be as the home region has it.")
        }
    }

    struct Leave: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "leave",
            abstract: "Stop sending and receiving accounts. The accounts here stay as they are, and can be changed.",
            discussion: """
                This region then refuses the calls of another region's clients, so it asks first if it serves them. It \
                also asks if a standby serves this region's clients, since revocations no longer reach it. To \
                revoke a key while the home is down, use 'conclave region promote' instead.

                Example:
                  conclave region accounts leave --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @OptionGroup var confirmation: Confirmation<PlainConsent>

        func run() async throws {
            try node.send(LeaveAccountsRequest(endsStandIn: confirmation.consent(to: .leaveAccounts, on: node)))
            node.printSuccess(
                "The accounts are this region's own. Keys that were shared go on working in each region until they are deactivated there."
            )
        }
    }
}

extension LocalNodeOptions {
    /// Lists the access keys that were revoked after `leave`, in one account or all; nil if there are none.
    fileprivate func locallyRevokedKeys(of account: String?) throws -> String? {
        let rows = try send(ShowSharedAccountsRequest()).accounts
        let ids = rows.filter { account == nil || $0.account == account }.flatMap { $0.revokedAccessKeys ?? [] }
        return ids.isEmpty ? nil : ids.joined(separator: ", ")
    }
}
