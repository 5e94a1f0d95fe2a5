internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPClient
internal import Operator
internal import SecretReader

/// `conclave access key ...`: the access keys of users. The commands call IAM with the caller's own permissions.
struct AccessKeyCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key", abstract: "Create, list and revoke the access keys of applications and other users.",
        subcommands: [Create.self, List.self, Revoke.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show access keys with their age and last use.",
            discussion: """
                An active key is marked as old after \(UserKey.oldAgeDays) days. The account's root keys are not listed.

                Example:
                  conclave access key list shop
                """)

        private static let lastUseNote =
            "A key may be needed although it shows no recent use: uses are recorded hourly and for this region only, "
            + "and 'conclave run' may read only at its start.\n"

        @Argument(help: "The name of a user. (default: all users)")
        var user: String?
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client(retryPolicy: .query)
            var keys: [UserKey] = []
            let names = if let user { [user] } else { try await Self.userNames(client) }
            for name in names {
                guard let ownKeys = try await client.keys(of: name) else {
                    // Without a name, somebody has deleted the user since it was listed.
                    if user == nil { continue }
                    throw CommandFailure(
                        "the user \(name.asOneLine) does not exist; 'conclave access key list' shows all keys")
                }
                for key in ownKeys { keys.append(try await key.withLastUse(asking: client)) }
            }
            let rows = keys.map { [$0.user.asOneLine, $0.accessKeyId, $0.stateText, $0.ageText, $0.lastUseText] }
            try CommandReport(
                ["keys": keys],
                verbatim: ColouredText(
                    keys.isEmpty
                        ? "No access keys. To create one, run: conclave access key create \(user?.asShellWord ?? "NAME")"
                            + ConnectionFlags().suffix + "\n"
                        : TextTable.text(["USER", "KEY", "STATE", "AGE", "LAST USE"], rows) + "\n"
                            + LineWrapping.wrap(Self.lastUseNote))
            ).print(as: options.format)
        }

        private static func userNames(_ client: APIClient) async throws -> [String] {
            var names: [String] = []
            var form = ["MaxItems": "1000"]
            repeat {
                let page = try await client.iam("ListUsers", form)
                names += page.texts("UserName")
                form["Marker"] = page.text("Marker")
            } while form["Marker"] != nil
            return names
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke", abstract: "Deactivate an access key, and end its sessions.",
            discussion: """
                Without a key ID, it reads a token from standard input, and takes only the key ID from it. It calls \
                your cluster as you, never the token's address. The user and its grants stay.

                It waits briefly for the regions that share the account. If one has not confirmed, it names that \
                region, and the exit status is 1; repeat the command until the status is 0.

                Example:
                  conclave access key revoke AKIAIOSFODNN7EXAMPLE
                  conclave access key revoke < leaked.txt
                """)

        private struct Revocation: Encodable {
            let user: String
            let accessKeyId: String
        }

        @Argument(help: "The ID of the key. (default: that of a token on standard input)")
        var keyId: String?
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let id = try keyId.map(Self.validatedID) ?? Self.readID()
            let client = try options.client(retryPolicy: .conflicts)
            let user = try await Self.owner(of: id, client)
            let check = try await RevocationCheck(client)
            try await client.iam(
                "UpdateAccessKey", ["UserName": user, "AccessKeyId": id, "Status": "Inactive"], isIdempotent: true)
            let regions = await check.confirmation(accessKey: id)
            try CommandReport(
                regions.adding(to: Revocation(user: user, accessKeyId: id)),
                text: """
                    Revoked the key \(id) of the user \(user.asOneLine), and ended its sessions.
                    \(regions.text)If it has leaked, list its calls and those of its sessions:
                      conclave audit search --principal \(id) --limit 10000\(ConnectionFlags().suffix)
                    Change the secrets that it has read.
                    To undo its changes, give the callers under WHO to 'conclave operator undo --principal'.
                    If it has created keys, revoke those and search for them too.

                    """, failure: regions.failure
            ).print(as: options.format)
        }

        /// Does not quote the text, since a mistaken argument may be a secret.
        private static func validatedID(_ text: String) throws(CommandFailure) -> String {
            let id = text.trimmed
            guard UserKey.isID(id) else {
                throw CommandFailure(
                    "that is not the ID of a user's key, which has 20 characters and begins with AKIA; "
                        + "'conclave access key list' shows the IDs")
            }
            return id
        }

        private static func readID() throws -> String {
            let ids =
                isatty(STDIN_FILENO) == 1
                ? AppToken.accessKeyIDs(in: try HiddenPrompt.ask("Token to revoke (hidden): "))
                : try LeakedTokens.accessKeyIDsOnStandardInput()
            guard let id = ids.first else {
                throw CommandFailure(
                    "nothing was revoked, since standard input has no token; give one there, or a key ID as an argument"
                )
            }
            guard ids.count == 1 else {
                throw CommandFailure(
                    "nothing was revoked, since standard input has tokens of several keys; "
                        + "revoke each by its ID: \(ids.sorted().joined(separator: ", "))")
            }
            return try validatedID(id)
        }

        /// IAM denies the question about an unknown key in the same way as a caller without the permission.
        private static func owner(of id: String, _ client: APIClient) async throws -> String {
            let answer = try await client.iam("GetAccessKeyLastUsed", ["AccessKeyId": id], ignoring: "AccessDenied")
            if let user = answer.text("UserName") { return user }
            throw CommandFailure(
                "nothing was revoked: no user of your account at \(client.currentEndpoint(for: "iam").url) has the key "
                    + "\(id), or you lack iam:GetAccessKeyLastUsed; check your cluster and identity with "
                    + "'conclave whoami', or ask an administrator to revoke that ID. For a root key, use 'conclave operator account root-key' on a node. "
                    + "If a standby answers, the key may exist only in its primary, and works there until that region rejoins or you revoke it there"
            )
        }
    }
}
