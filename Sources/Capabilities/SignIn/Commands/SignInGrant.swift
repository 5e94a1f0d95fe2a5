internal import API
internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Identities
internal import JSON
internal import NIOCore
internal import Operator

/// `grant` and `revoke` are clients of the public API, and only edit a role's trust policy. `grant` creates the role if
/// needed.
extension SignInCommands {
    struct Grant: AsyncParsableCommand {
        enum Term: String, ResettableTerm { case requireMfa = "require-mfa" }

        static let configuration = CommandConfiguration(
            commandName: "grant", abstract: "Let a group, a person or a domain sign in to a role.",
            discussion: """
                It adds them to the role's trust policy. A role that does not exist is created, without rights. A grant \
                that requires a second factor goes on doing so, until you give --reset require-mfa.

                Example:
                  conclave sign-in grant --group payments --role payments
                """)

        @OptionGroup var target: GrantOptions
        @Flag(help: "Admit them only if the provider reports a second factor.")
        var requireMfa = false
        @Flag(help: "Print the trust policy, and change nothing.")
        var dryRun = false
        @OptionGroup var reset: ResetOption<Term>
        @OptionGroup var options: ClientOptions

        func validate() throws { try reset.validate(given: [.requireMfa: requireMfa]) }

        func run() async throws {
            let client = try options.client()
            let settings = try await GrantOptions.fetchSettings(by: client)
            if requireMfa, settings.mfaAmr.isEmpty, settings.mfaAcr.isEmpty {
                throw CommandFailure(
                    "nobody could meet --require-mfa; first run 'conclave sign-in enable' again, with --mfa-amr or --mfa-acr"
                )
            }
            let requested = try await target.makeGrant(settings, requiresSecondFactor: requireMfa, by: client)
            let (result, grant, policy) = try await client.editingPolicy { try await add(requested, by: client) }
            if dryRun { return FileHandles.print(policy + "\n") }
            let nextStepHint =
                "The role is new, and has no policy yet: conclave access grant --role \(target.name) --read 'FOLDER/*'\n"
            try CommandReport(
                result,
                text:
                    "\(target.granteeDescription) can \(result.changed ? "" : "already ")sign in to the role \(target.name)"
                    + (grant.requiresSecondFactor ? ", with a second factor.\n" : ".\n")
                    + (result.created ? nextStepHint : "")
            ).print(as: options.format)
            if let warning = target.warning(settings) { FileHandles.warn(warning.asOneLine) }
            if !result.created { await client.warnOfBypassedApprovals(inRole: target.name) }
        }

        /// - Returns: Also the grant with the terms that it keeps, and the resulting trust policy.
        private func add(_ requested: TrustGrant, by client: APIClient) async throws -> (
            GrantResult, TrustGrant, String
        ) {
            let role = try await target.fetchRole(by: client)
            var grant = requested
            if !reset.contains(.requireMfa), grant.grants(in: role?.policy).contains(where: \.requiresSecondFactor) {
                grant.requiresSecondFactor = true
            }
            let updatedPolicy = try grant.adding(to: role?.policy)
            var arn = role?.arn
            if !dryRun, let updatedPolicy {
                if let role {
                    try await client.replaceTrustPolicy(role.text, with: updatedPolicy, ofRole: target.name)
                } else {
                    arn = try await client.iam(
                        "CreateRole", ["RoleName": target.name, "AssumeRolePolicyDocument": updatedPolicy],
                        ignoring: "EntityAlreadyExists"
                    ).text("Arn")
                    // Somebody else has created the role meanwhile.
                    if arn == nil { return try await add(requested, by: client) }
                }
            }
            let result = GrantResult(role: arn, changed: updatedPolicy != nil, created: role == nil)
            return (result, grant, updatedPolicy ?? role?.text ?? "")
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke", abstract: "Remove what 'conclave sign-in grant' added to a role's trust policy.",
            discussion: """
                Renewals fail from now on, and credentials expire within 15 minutes. 'conclave sign-in end' does not wait for that. \
                The exit status is 1 while a region that shares the account has not confirmed.

                Example:
                  conclave sign-in revoke --group payments --role payments
                """)

        @OptionGroup var target: GrantOptions
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            let grant = try await target.makeGrant(
                try await GrantOptions.fetchSettings(by: client), requiresSecondFactor: false, by: client)
            let advice = "'conclave with aws iam get-role --role-name \(target.name.asOneLine)' shows the trust policy"
            let check = try await RevocationCheck(client)
            var isRemoved = false
            let (arn, policy) = try await client.editingPolicy {
                guard let role = try await target.fetchRole(by: client) else {
                    throw CommandFailure(
                        "there is no role '\(target.name.asOneLine)'; 'conclave with aws iam list-roles' lists the roles"
                    )
                }
                // On a later attempt, somebody else has removed it, or an earlier attempt whose answer was lost.
                guard let policy = grant.removing(from: role.policy) else { return (role.arn, role.text) }
                isRemoved = true
                try await client.replaceTrustPolicy(role.text, with: policy, ofRole: target.name)
                return (role.arn, policy)
            }
            let regions = await check.confirmation(ofGrant: "\(target.granteeDescription) \(arn)", isRemoved: isRemoved)
            guard isRemoved || regions.isRepeat else {
                throw CommandFailure("the role has no such grant, so nothing was changed; \(advice)")
            }
            defer {
                if grant.isMentioned(in: policy) {
                    FileHandles.printToStandardError("Another statement has the same name in it: \(advice).")
                }
            }
            try CommandReport(
                regions.adding(to: GrantResult(role: arn, changed: isRemoved, created: false)),
                text: (isRemoved ? "Removed the grant." : "An earlier run has removed the grant.")
                    + " Credentials that were issued by it expire within 15 minutes.\n" + regions.text,
                failure: regions.failure
            ).print(as: options.format)
        }
    }

    private struct GrantResult: Encodable {
        let role: String?
        let changed: Bool
        let created: Bool
    }
}

/// The grantee (a group, an address or a domain) and the role.
struct GrantOptions: ParsableArguments {
    @Option(help: "A group, exactly as the provider's tokens name it.")
    var group: String?
    @Option(help: ArgumentHelp("One person, by an address that the provider has verified.", valueName: "address"))
    var email: String?
    @Option(help: "Everybody with a verified address in this domain.")
    var domain: String?
    @Option(
        name: .customLong("role"), help: ArgumentHelp("The name of a role in the caller's account.", valueName: "role"))
    var name: String

    private var grantee: TrustGrant.SignInGrantee {
        group.map { .group($0) } ?? email.map { .email($0) } ?? .domain(domain ?? "")
    }

    /// Describes the grantee, for use at the start of a sentence.
    var granteeDescription: String {
        (group.map { "Members of \($0)" } ?? email ?? "Everybody with an address at \(domain ?? "")").asOneLine
    }

    func warning(_ settings: SignInSettings) -> String? {
        let check = GranteeCheck(settings, signedIn: nil)
        return switch grantee {
        case .group(let name): check.warning(about: .team(name))
        case .email(let address): check.warning(about: .person(address: address))
        case .domain(let domain): check.warning(aboutDomain: domain)
        }
    }

    func validate() throws {
        let granteeValues = [group, email, domain].compactMap { $0 }
        guard granteeValues.count == 1 else { throw ValidationError("Give one of --group, --email and --domain.") }
        guard !granteeValues[0].isEmpty, !granteeValues[0].contains("*") else {
            throw ValidationError("Give one exact name, without wildcards.")
        }
        if let email,
            !email.isVisibleASCII || email.split(separator: "@").count != 2 || email.count(where: { $0 == "@" }) != 1
        {
            throw ValidationError("--email takes an address in ASCII, like alice@example.org.")
        }
        if let domain, !domain.utf8.allSatisfy(ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-.").contains) {
            throw ValidationError("--domain takes what follows the @ of an address, like example.org.")
        }
    }

    static func fetchSettings(by client: APIClient) async throws -> SignInSettings {
        var json = JSONWriter()
        try await client.callConclave(DescribeSignIn.name, [:]).write(to: &json)
        let answer = try JSONText.value(
            DescribeSignIn.Answer.self, from: SecretBytes(copying: json.finish().readableBytesSpan))
        guard let settings = answer.settings else {
            throw CommandFailure(
                "sign-in is not enabled in \(answer.region); an operator runs 'conclave sign-in enable' on a node")
        }
        return settings
    }

    func makeGrant(_ settings: SignInSettings, requiresSecondFactor: Bool, by client: APIClient) async throws
        -> TrustGrant
    {
        let caller = try await client.callerARN(as: ARN.self)
        let provider = settings.providerARN(account: caller.account, partition: caller.partition)
        return TrustGrant(grantee: grantee, providerARN: provider, requiresSecondFactor: requiresSecondFactor)
    }

    /// - Returns: Nil if the role does not exist.
    func fetchRole(by client: APIClient) async throws -> (arn: String, text: String, policy: JSONValue)? {
        let answer = try await client.iam("GetRole", ["RoleName": name], ignoring: "NoSuchEntity")
        guard let arn = answer.text("Arn") else { return nil }
        let text = String(decoding: answer.text("AssumeRolePolicyDocument")?.percentDecoded ?? [], as: UTF8.self)
        guard let policy = try? JSONReader.read(text.utf8.span.bytes) else {
            throw CommandFailure(
                "the role's trust policy cannot be read; write it with 'conclave with aws iam update-assume-role-policy'"
            )
        }
        return (arn, text, policy)
    }
}
