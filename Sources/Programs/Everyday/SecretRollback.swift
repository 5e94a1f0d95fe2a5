internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import JSON
internal import SecretReader

struct SecretRollback: AsyncParsableCommand, VersionSelectingCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollback", abstract: "Make an earlier version of a secret current again.",
        discussion: """
            The version that was current becomes AWSPREVIOUS, so a second rollback undoes the first.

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

    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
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
        _ = try await secret.checkResponse(try await secret.moveCurrentLabel(from: current, to: target))
        try CommandReport(outcome, text: "Rolled \(outcome.name) back to version \(target.asOneLine).\n").print(
            as: options.format)
        let metadata = SecretMetadata(description)
        guard metadata.isRotationEnabled else { return }
        let notice = SingleSecretClient.checkNotice(for: await secret.rotatedLogin(of: metadata))
        FileHandles.printToStandardError(
            "This secret rotates, and a rollback changes no password in its database.\(notice) "
                + "If applications cannot log in now, undo it: conclave secret rollback \(outcome.name)")
    }

    private static func version(labelled label: String, in description: JSONValue) -> String? {
        guard let labels = description["VersionIdsToStages"], case .object(let versions) = labels else { return nil }
        return versions.first { labels.list($0.name).contains { $0.text == label } }?.name
    }
}
