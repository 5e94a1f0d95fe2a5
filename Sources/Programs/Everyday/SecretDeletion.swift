internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import FoundationEssentials
internal import JSON
internal import SecretReader

struct SecretDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a secret; it can be restored for 30 days.",
        discussion: "If running programs hold the secret as a database login, the command names them and asks. "
            + "A secret that another one's rotation needs, such as its administrator's, is not deleted.\n\n"
            + "Example:\n  conclave secret delete prod/shop/OLD_KEY --recovery-days 7")

    private static let remainingUser =
        "this is a personal login, and its database user remains, with its password and its open sessions. "

    /// The output of a dry run.
    private struct Plan: Encodable {
        let dryRun = true
        let secret: String
        /// Zero with `--force`.
        let recoveryDays: Int
        /// Nil if no running program holds the secret.
        let holders: [String]?

        var text: String {
            let deletion =
                recoveryDays == 0
                ? "With --force, \(secret) and all its versions are deleted without recovery."
                : "\(secret) would be deleted, and could be restored for \(recoveryDays) days."
            guard let holders else { return deletion }
            let loss = recoveryDays == 0 ? " A rotation of the login in it may then not wait for its programs." : ""
            let heading = "\nThese running programs hold it, and will lack it at their next start:"
            return ([deletion + loss + heading] + holders).joined(separator: "\n  ")
        }
    }

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @Option(help: "For how many days the secret can be restored: 7 to 30. (default: 30)")
    var recoveryDays: String?

    @Flag(help: "Delete the secret and all its versions now, without recovery.")
    var force = false

    @OptionGroup var confirmation: Confirmation<PlanDependentConsent>
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard recoveryDays == nil || !force else { throw ValidationError("give either --recovery-days or --force") }
    }

    func run() async throws {
        let days = try recoveryDays.map {
            try RawSetting(text: $0, origin: "--recovery-days").parse(SettingParser.days(in: 7...30))
        }
        var secret = try SingleSecretClient(self.secret, options)
        // The lookup is optional, since permission to delete must be enough.
        let mayDescribe = try await !secret.client.lacksPermission("secretsmanager:DescribeSecret", on: secret.id)
        var description: SecretsAnswer?
        let described = try await HolderList.settled(waits: !confirmation.hasConsentFlag && !confirmation.isDryRun) {
            guard mayDescribe else { return .null }
            description = try await secret.send("DescribeSecret") { json in
                json.member("CheckDeletion", true)
                json.member("ListHolders", true)
            }
            return description?.json ?? .null
        }
        let holders =
            HolderList(described).lines()
            + (HolderList(described).isComplete ? [] : ["possibly others, since a node has started or does not answer"])
        let isPersonal = try await Self.isPersonalLogin(description, secret.client)
        if force || confirmation.isDryRun || !holders.isEmpty {
            let isConfirmed = confirmation.isConfirmed && (confirmation.acceptsLoss || !force)
            // A forced deletion succeeds even for a mistyped name.
            if let description, description.code != SingleSecretClient.accessDeniedCode {
                let metadata = try await secret.checkResponse(description)
                secret.id = SecretOutcome(metadata).arn
                // A confirmed deletion is sent anyway, so that the audit trail records the attempt.
                if let refusal = metadata["DeletionRefusal"]?.text, !isConfirmed {
                    throw CommandFailure(refusal.asOneLine)
                }
            }
            let plan = Plan(
                secret: secret.id, recoveryDays: force ? 0 : Int(days ?? 30), holders: holders.isEmpty ? nil : holders)
            if isPersonal, !isConfirmed {
                FileHandles.warn(Self.remainingUser + "To end them, rotate the secret before you delete it.")
            }
            if confirmation.isDryRun {
                let note =
                    "Dry run: nothing was changed, and your right to delete was not checked."
                    + (description?.json?["ARN"] == nil
                        ? " Nor was it checked whether the secret is needed, since you may not describe it." : "")
                try CommandReport(plan, text: "\(plan.text)\n\(note)\n").print(as: options.format)
            } else if !isConfirmed || !holders.isEmpty {
                FileHandles.printToStandardError(plan.text)
            }
            guard isConfirmed || !confirmation.isConfirmed else { throw confirmation.missingConsent(losesData: true) }
            guard try confirmation.confirm(typing: self.secret, options.format, losesData: force) else { return }
        }
        let answer = try await secret.call("DeleteSecret") { json in
            json.member("KeepIfNeeded", true)
            if described["ARN"] == nil, !confirmation.isConfirmed { json.member("KeepIfHeld", true) }
            if force {
                json.member("ForceDeleteWithoutRecovery", true)
            } else {
                json.member("RecoveryWindowInDays", Int64(days ?? 30))
            }
        }
        let outcome = SecretOutcome(answer)
        let recovery =
            ". Until \(outcome.deletionDate ?? ""), 'conclave secret restore \(outcome.name)\(ConnectionFlags().suffix)' brings it back"
        let remedy =
            force
            ? "end the user's sessions in the database, and drop the user."
            : "run 'conclave secret restore \(outcome.name)\(ConnectionFlags().suffix)' and 'conclave secret rotate \(outcome.name)\(ConnectionFlags().suffix)', and delete it again."
        try CommandReport(
            outcome, text: "Deleted \(outcome.name)\(force ? " permanently" : recovery).\n",
            warnings: isPersonal ? [Self.remainingUser + "Unless you have just rotated the secret, \(remedy)"] : []
        ).print(as: options.format)
    }

    /// Returns false if the caller may not find out.
    private static func isPersonalLogin(_ description: SecretsAnswer?, _ client: APIClient) async throws -> Bool {
        guard let json = description?.json, json["RotationLambdaARN"] != nil, let arn = json["ARN"]?.text,
            try await !client.lacksPermission("conclave:DescribeRotation", on: arn)
        else { return false }
        return (try? await client.callConclave("DescribeRotation", ["SecretId": arn]))?["PersonalLogin"] != nil
    }
}

struct SecretRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Bring back a deleted secret.",
        discussion:
            "'conclave secret list --deleted' shows which secrets can be restored. A rotation that the deletion has turned off "
            + "is turned on again.\n\nExample:\n  conclave secret restore prod/shop/OLD_KEY"
    )

    @Argument(help: "Name or ARN of the secret.", completion: .secretNameWithDeleted)
    var secret: String

    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        let answer = try await secret.call("RestoreSecret") { $0.member("ResumeRotation", true) }
        let outcome = SecretOutcome(answer)
        await Self.catchUpWithOwner(outcome, &secret)
        let rotation = answer["RotationResumed"] == nil ? "" : " Its rotation is as before the deletion."
        // RestoreSecret gives the same response for a secret that was not deleted.
        try CommandReport(
            outcome, text: "\(outcome.name) is available, and not scheduled for deletion.\(rotation)\n",
            warnings: answer["RotationRefusal"]?.text.map { ["its rotation stays off. \($0.asOneLine)"] } ?? []
        ).print(as: options.format)
    }

    /// Gives a follower the login that its owner's rotations have set while it was deleted.
    private static func catchUpWithOwner(_ restored: SecretOutcome, _ secret: inout SingleSecretClient) async {
        guard (try? await secret.client.lacksPermission("conclave:DescribeRotation", on: restored.arn)) == false,
            let rotation = try? await secret.client.callConclave("DescribeRotation", ["SecretId": restored.arn]),
            let owner = rotation["Owner"]?.text, rotation["OwnerIsNewer"] != nil
        else { return }
        secret.client.loginRule = .keep
        do {
            let current = try await secret.read(ValueReference(id: restored.arn))
            let token = UUID().uuidString.lowercased()
            _ = try await secret.call("PutSecretValue") { $0.members(of: current.value, version: token) }
        } catch {
            FileHandles.warn(
                "\(restored.name) may have an outdated login, and could not be updated: \(error)\n"
                    + "'conclave secret rotate \(owner)\(ConnectionFlags().suffix)' gives it the current one.")
        }
    }
}
