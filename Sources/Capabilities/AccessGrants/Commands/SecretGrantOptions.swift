internal import AWSClient
internal import AccessRequests
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import IAM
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
            "The secrets to read: a name, a folder, or a pattern with * and ? in quotes. For parameters, begin with ssm:.",
            valueName: "pattern"))
    var read: [String] = []

    @Option(help: ArgumentHelp("The secrets to read, create, change and delete.", valueName: "pattern"))
    var write: [String] = []

    @Flag(help: "Everything in the account, including IAM and grants.")
    var admin = false

    @Flag(help: "See who has read and who can read, the audit trail and all names, but no value.")
    var audit = false

    @Option(
        name: .customLong("for"), help: ArgumentHelp("End the grant after this time: 8h, 7d.", valueName: "duration"))
    var duration: String?

    @Flag(help: "The grant counts only if the provider reports a second factor.")
    var requireMfa = false

    @Option(
        help: ArgumentHelp(
            "Give access only on request, once a member of this team approves.", valueName: "team"))
    var approvers: [String] = []

    @Option(
        help: ArgumentHelp(
            "Like --approvers, but names one person, as --person does. Can be repeated.", valueName: "person"))
    var approverPerson: [String] = []

    @Option(help: ArgumentHelp("The longest time that a request may ask for. Default: 1h.", valueName: "duration"))
    var maxDuration: String?

    @Flag(help: "When an approved access ends, rotate the secrets that were read. Personal logins rotate anyway.")
    var rotateAfter = false

    @Flag(help: "Let the grantees and approvers see the matching names.")
    var showNames = false

    @OptionGroup(title: "The CI jobs of a repository") var repository: RepositoryOptions

    private var needsApproval: Bool { !(approvers + approverPerson).isEmpty }

    var isForPeople: Bool { !(team + person).isEmpty }

    var access: SecretGrant.Access { admin ? .admin : audit ? .audit : read.isEmpty ? .write : .read }

    /// The given options that are terms of a grant, and do not identify it.
    var termOptions: [String] {
        let options: KeyValuePairs = [
            "--for": duration != nil, "--require-mfa": requireMfa, "--approvers": !approvers.isEmpty,
            "--approver-person": !approverPerson.isEmpty, "--max-duration": maxDuration != nil,
            "--rotate-after": rotateAfter, "--show-names": showNames,
            "--repository-id": !repository.repositoryId.isEmpty,
        ]
        return options.filter(\.value).map(\.key)
    }

    func validate() throws {
        guard (team + person + role + user + group + repository.names).count == 1 else {
            throw ValidationError(
                "Give one of --team, --person, --role, --user and --group, once. For CI jobs, give --github or --gitlab instead."
            )
        }
        guard (read + write).count + (admin ? 1 : 0) + (audit ? 1 : 0) == 1 else {
            throw ValidationError(
                "Give one of --read, --write and --admin, once. For auditors, give --audit instead. Repeat the command for more grants."
            )
        }
        guard Set(approvers).count <= 1 else {
            throw ValidationError("Give --approvers once. To add single people, use --approver-person.")
        }
        // A team or person may have approvers already.
        if !isForPeople, !needsApproval { try refuseTermsOfApproval() }
        guard isForPeople || !admin else {
            throw ValidationError(
                "--admin is for --team and --person. To others, attach AdministratorAccess in IAM, like: "
                    + "conclave with aws iam attach-user-policy --user-name NAME --policy-arn arn:aws:iam::aws:policy/AdministratorAccess"
            )
        }
        guard isForPeople || !audit else {
            throw ValidationError("--audit is for --team and --person. To others, attach ConclaveAuditor in IAM.")
        }
        guard isForPeople || duration == nil && !needsApproval && !requireMfa else {
            throw ValidationError("--for, --require-mfa and --approvers are for --team and --person.")
        }
    }

    /// Throws if a term is given that only a grant with approvers has.
    func refuseTermsOfApproval() throws {
        guard maxDuration != nil || rotateAfter || showNames else { return }
        throw ValidationError("--show-names, --max-duration and --rotate-after need --approvers or --approver-person.")
    }

    /// Nil for `--admin` and `--audit`.
    func pattern() throws(CommandFailure) -> SecretPattern? {
        guard let text = (read + write).first else { return nil }
        return try SecretPattern(option: text, for: access)
    }

    /// Writes the members that identify a grant to people.
    func writeGrant(on pattern: SecretPattern?, to json: inout JSONWriter) {
        json.member("Team", ifPresent: team.first)
        json.member("Person", ifPresent: person.first)
        json.member("Right", access.rawValue)
        json.member("Pattern", ifPresent: pattern?.text)
    }

    /// Returns the role, user or group, its policy, and the repository that the role stands for, if any.
    func resolve(_ options: ClientOptions) async throws -> (Grantee, SecretGrant, RepositoryRole?) {
        let trust = try repository.trust()
        let kind: Grantee.Kind = !user.isEmpty ? .user : !group.isEmpty ? .group : .role
        guard let pattern = try pattern() else { throw ValidationError("Give --read or --write.") }
        if trust != nil, pattern.hasVariables {
            throw CommandFailure("a grant to a repository takes no policy variable; name the folder")
        }
        if kind == .role, pattern.usesUsernameVariable {
            throw CommandFailure(
                "sessions of a role have no ${aws:username}; for the person who signs in, use ${aws:SourceIdentity}")
        }
        let client = try options.client(retryPolicy: .conflicts)
        let caller = try await client.callerARN(as: ARN.self)
        return (
            Grantee(kind: kind, name: trust?.roleName ?? (role + user + group)[0], client: client),
            SecretGrant(access: access, pattern: pattern, partition: caller.partition, account: caller.account),
            trust.map {
                RepositoryRole(trust: $0, client: client, partition: caller.partition, account: caller.account)
            }
        )
    }
}

extension SecretPattern {
    /// Parses the value of `--read` or `--write`.
    init(option text: String, for access: SecretGrant.Access) throws(CommandFailure) {
        do { try self.init(NameSelection(text.asOneLine).patternText) } catch {
            throw CommandFailure("'\(text.asOneLine)' (--\(access)) \(error.reason)")
        }
    }
}
