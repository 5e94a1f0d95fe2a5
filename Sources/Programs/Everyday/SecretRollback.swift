internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import FoundationEssentials
internal import Import
internal import JSON
internal import SecretReader

struct SecretRollback: AsyncParsableCommand, VersionSelectingCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollback", abstract: "Make an earlier version of a secret current again.",
        discussion: """
            The version that was current becomes AWSPREVIOUS, so a second rollback undoes the first.

            A database login that rotates stays as it is, since its earlier passwords no longer work. The rest of the \
            earlier value is then stored as a new version.

            Example:
              conclave secret rollback prod/shop/db
            """)
    static let versionAdvice = "use --to with an ID or a label, which 'conclave secret history' lists"
    /// AWS's limits on the length of a version ID.
    private static let versionIDLengths = 32...64

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @Option(help: "ID or label of the version.")
    var to = "AWSPREVIOUS"

    @OptionGroup var login: NewLoginOption
    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        secret.client.loginRule = login.rule
        let description = try await secret.call("DescribeSecret")
        var outcome = SecretOutcome(description)
        guard let current = Self.version(labelled: VersionPlan.currentLabel, in: description) else {
            throw CommandFailure("'\(outcome.name)' has no value yet; store one with 'conclave secret set'")
        }
        guard
            let target = Self.version(labelled: to, in: description)
                ?? (Self.versionIDLengths.contains(to.unicodeScalars.count) ? to : nil)
        else {
            throw CommandFailure(
                "'\(outcome.name)' has no version '\(to)'; 'conclave secret history' lists its versions")
        }
        outcome.versionId = target
        outcome.changed = target != current
        guard target != current else {
            return try CommandReport(outcome, text: "\(outcome.name) is at version \(target.asOneLine) already.\n")
                .print(as: options.format)
        }
        var text = "Rolled \(outcome.name) back to version \(target.asOneLine).\n"
        let move = try await secret.moveCurrentLabel(from: current, to: target)
        if let refusal = LoginRefused(move) {
            secret.id = outcome.arn
            let stored = try await Self.storeKeepingLogin(target, in: &secret, after: refusal)
            outcome.versionId = stored["VersionId"]?.text
            if stored["LoginKept"] != nil {
                outcome.loginKept = true
                text += "It keeps its current database login, in the new version \(outcome.versionId ?? "").\n"
            }
        } else {
            _ = try await secret.checkResponse(move)
            await secret.warnOfFollowers(of: outcome.name, arn: outcome.arn)
        }
        try CommandReport(outcome, text: text).print(as: options.format)
    }

    /// Stores the value of `version` again, and lets the cluster put the current login into it.
    private static func storeKeepingLogin(
        _ version: String, in secret: inout SingleSecretClient, after refusal: LoginRefused
    )
        async throws -> JSONValue
    {
        func failure(_ refusal: LoginRefused) -> CommandFailure {
            CommandFailure(
                "nothing was rolled back, since a rollback changes no password in a database. \(refusal.cause)\n"
                    + "'conclave secret history' lists the other versions, for --to VERSION. If \(NewLoginOption.advice)."
            )
        }
        let earlier = try await secret.send("GetSecretValue") { $0.member("VersionId", version) }
        guard let value = earlier.value else { throw failure(refusal) }
        secret.client.loginRule = .keep
        let token = UUID().uuidString.lowercased()
        do { return try await secret.call("PutSecretValue") { $0.members(of: value, version: token) } } catch let
            refusal
            as LoginRefused
        {
            throw failure(refusal)
        }
    }

    private static func version(labelled label: String, in description: JSONValue) -> String? {
        guard let labels = description["VersionIdsToStages"], case .object(let versions) = labels else { return nil }
        return versions.first { labels.list($0.name).contains { $0.text == label } }?.name
    }
}
