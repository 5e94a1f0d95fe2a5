internal import AWSClient
internal import ArgumentParser
internal import CommandLine

/// The commands `grant` and `revoke`. Both use the public API, with the caller's own permissions.
extension AccessCommands {
    struct Grant: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "grant", abstract: "Allow a role, user or group to read or write some secrets.",
            discussion: """
                It adds a policy for these secrets and their KMS keys. Grants add up. None allows ListSecrets, which shows all names.

                Example:
                  conclave access grant --role payments --read 'prod/payments/*'
                """)

        @OptionGroup var target: SecretGrantOptions
        @Flag(help: "Print the policy, and change nothing.")
        var dryRun = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let (grantee, grant) = try await target.resolve(options)
            if dryRun { return FileHandles.print(grant.document + "\n") }
            let arn = try await grantee.arn()
            let changed = try await grantee.add(grant)
            let permissionText = "\(grant.access == .read ? "read" : "read and write") \(grant.pattern.text)"
            options.printResult(
                Change(principal: arn, policyName: grant.policyName, changed: changed),
                "The policy \(grant.policyName) \(changed ? "now" : "already") allows \(grantee.displayName) to \(permissionText)\n"
            )
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke", abstract: "Remove what 'conclave access grant' added with the same options.",
            discussion: """
                It then lists the other statements that may still allow reading any of these secrets.

                Example:
                  conclave access revoke --role payments --read 'prod/payments/*'
                """)

        @OptionGroup var target: SecretGrantOptions
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let (grantee, grant) = try await target.resolve(options)
            let arn = try await grantee.arn()
            let changed = try await grantee.remove(grant)
            let remaining = await RemainingAccess(of: grantee, arn: arn, after: grant)
            var lines = changed ? ["Removed the policy \(grant.policyName) from \(grantee.displayName)."] : []
            if !remaining.statements.isEmpty {
                lines +=
                    ["These may still allow \(grantee.displayName) to read \(grant.pattern.text), or a part of it:"]
                    + remaining.statements.map { "  " + $0 }
            } else if changed, remaining.unchecked.isEmpty {
                lines.append("No other statement allows \(grantee.displayName) to read \(grant.pattern.text)")
            }
            lines += remaining.unchecked.map { "Not checked: " + $0 }
            options.printResult(
                Change(
                    principal: arn, policyName: grant.policyName, changed: changed,
                    stillAllowedBy: remaining.statements, unchecked: remaining.unchecked),
                lines.map { $0.asOneLine + "\n" }.joined())
            guard changed else {
                throw CommandFailure(
                    description:
                        "\(grantee.displayName) has no grant --\(grant.access) \(grant.pattern.text.shellQuoted), so nothing was changed; "
                        + "give the same options as to 'conclave access grant'")
            }
        }
    }

    private struct Change: Encodable {
        let principal: String
        let policyName: String
        let changed: Bool
        var stillAllowedBy: [String]?
        var unchecked: [String]?
    }
}

/// The grantee and the secrets of a grant. The options are arrays only so that a repeated one can be rejected; the
/// parser would silently keep the last value.
struct SecretGrantOptions: ParsableArguments {
    @Option(help: "The name of a role in the caller's account.")
    var role: [String] = []
    @Option(help: "The name of a user.")
    var user: [String] = []
    @Option(
        help:
            "The name of a group of users in IAM. For a group of your company's provider, give the role that it signs in to."
    )
    var group: [String] = []
    @Option(
        help: ArgumentHelp("The secrets to read: a name, or a pattern with * and ? in quotes.", valueName: "pattern"))
    var read: [String] = []
    @Option(help: ArgumentHelp("The secrets to read, create, change and delete.", valueName: "pattern"))
    var write: [String] = []

    func validate() throws {
        guard (role + user + group).count == 1 else {
            throw ValidationError("Give one of --role, --user and --group, once.")
        }
        guard (read + write).count == 1 else {
            throw ValidationError("Give one of --read and --write, once. Repeat the command for more grants.")
        }
    }

    func resolve(_ options: ClientOptions) async throws -> (Grantee, SecretGrant) {
        let kind: Grantee.Kind = !role.isEmpty ? .role : !user.isEmpty ? .user : .group
        let access: SecretGrant.Access = read.isEmpty ? .write : .read
        let pattern = try RawSetting(text: (read + write)[0].asOneLine, origin: "--\(access)").parse(SecretPattern.init)
        if kind == .role, pattern.usesUsernameVariable {
            throw CommandFailure(
                description:
                    "sessions of a role have no ${aws:username}; for the person who signs in, use ${aws:SourceIdentity}"
            )
        }
        let client = try options.client(retryPolicy: .conflicts)
        let callerARNFields = try await client.callerARN().split(separator: ":", omittingEmptySubsequences: false).map(
            String.init)
        guard callerARNFields.count > 4 else {
            throw CommandFailure(description: "the endpoint does not say who calls it; check --endpoint-url")
        }
        return (
            Grantee(kind: kind, name: (role + user + group)[0], client: client),
            SecretGrant(access: access, pattern: pattern, partition: callerARNFields[1], account: callerARNFields[4])
        )
    }
}
