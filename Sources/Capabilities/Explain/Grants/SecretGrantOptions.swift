internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Identities
internal import JSON

/// The grantee, the secrets and the terms of a grant. Some options are arrays only so that a repeated one can be
/// rejected; the parser would silently keep the last value.
struct SecretGrantOptions: ParsableArguments {
    @Option(help: "A group of your identity provider, exactly as its tokens name it.")
    var team: [String] = []

    @Option(help: "A person who signs in: an address that the provider has verified, or a subject.")
    var person: [String] = []

    @Option(help: "The name of a role in the caller's account.")
    var role: [String] = []

    @Option(help: "The name of a user.")
    var user: [String] = []

    @Option(help: "The name of a group of users in IAM. For a group of your identity provider, use --team.")
    var group: [String] = []

    @Option(
        help: ArgumentHelp(
            "The secrets to read: a name, or a pattern with * and ? in quotes. For parameters, begin with ssm:.",
            valueName: "pattern"))
    var read: [String] = []

    @Option(help: ArgumentHelp("The secrets to read, create, change and delete.", valueName: "pattern"))
    var write: [String] = []

    @Flag(help: "Everything in the account, including IAM and grants.")
    var admin = false

    @Option(name: .customLong("for"), help: ArgumentHelp("End the grant after this time: 8h, 7d.", valueName: "time"))
    var duration: String?

    @Flag(help: "The grant counts only if the provider reports a second factor.")
    var requireMfa = false

    @Option(help: ArgumentHelp("Give access only on request, once a member of this team approves.", valueName: "team"))
    var approvers: String?

    @Option(help: ArgumentHelp("The longest time that a request may ask for. Default: 1h.", valueName: "time"))
    var maxDuration: String?

    @Flag(help: "When an approved access ends, rotate the secrets that were read.")
    var rotateAfter = false

    var isForPeople: Bool { !(team + person).isEmpty }

    var access: SecretGrant.Access { admin ? .admin : read.isEmpty ? .write : .read }

    func validate() throws {
        guard (team + person + role + user + group).count == 1 else {
            throw ValidationError("Give one of --team, --person, --role, --user and --group, once.")
        }
        guard (read + write).count + (admin ? 1 : 0) == 1 else {
            throw ValidationError("Give one of --read, --write and --admin, once. Repeat the command for more grants.")
        }
        guard approvers != nil || maxDuration == nil && !rotateAfter else {
            throw ValidationError("--max-duration and --rotate-after need --approvers.")
        }
        guard isForPeople || !admin else {
            throw ValidationError("--admin is for --team and --person. To others, attach AdministratorAccess in IAM.")
        }
        guard isForPeople || duration == nil && approvers == nil && !requireMfa else {
            throw ValidationError("--for, --require-mfa and --approvers are for --team and --person.")
        }
    }

    /// Nil for `--admin`.
    func pattern() throws(CommandFailure) -> SecretPattern? {
        guard let text = (read + write).first?.asOneLine else { return nil }
        do { return try SecretPattern(text) } catch {
            throw CommandFailure(description: "'\(text)' (--\(access)) \(error.reason)")
        }
    }

    /// Writes the members that identify a grant to people.
    func writeGrant(on pattern: SecretPattern?, to json: inout JSONWriter) {
        json.member("Team", ifPresent: team.first)
        json.member("Person", ifPresent: person.first)
        json.member("Right", access.rawValue)
        json.member("Pattern", ifPresent: pattern?.text)
    }

    /// Returns the role, user or group, and its policy.
    func resolve(_ options: ClientOptions) async throws -> (Grantee, SecretGrant) {
        let kind: Grantee.Kind = !role.isEmpty ? .role : !user.isEmpty ? .user : .group
        guard let pattern = try pattern() else { throw ValidationError("Give --read or --write.") }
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
