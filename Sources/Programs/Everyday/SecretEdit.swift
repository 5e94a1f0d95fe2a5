internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import JSON
internal import SecretReader

struct SecretEdit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "edit", abstract: "Change the value of a secret in your editor.",
        discussion: """
            $EDITOR gets a file in memory. If the secret gets another value meanwhile, the command stores nothing.

            Example:
              conclave secret edit prod/db
            """)
    /// A temporary label for the new version, since a version cannot be written without one.
    private static let draftLabel = "CONCLAVE_EDIT"

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        let oldVersion = try await secret.read(ValueReference(id: secret.id))
        guard oldVersion.value.isText else {
            throw CommandFailure(
                description: "'\(oldVersion.name)' is binary; replace it with 'conclave secret set --file'")
        }
        // Close the connection before editing: the node would close it when idle, and the editor must not inherit it.
        await secret.client.close()
        let newValue = try Self.editUntilValid(oldVersion.value.bytes)
        var outcome = SecretOutcome(name: oldVersion.name, arn: oldVersion.arn, versionId: oldVersion.versionID)
        outcome.changed = newValue != oldVersion.value
        guard newValue != oldVersion.value else {
            return options.printResult(outcome, "\(oldVersion.name) is unchanged.\n")
        }
        // Use the ARN, since the name may belong to another secret by now.
        secret.id = oldVersion.arn
        let version = try await Self.replace(oldVersion, with: newValue, in: &secret)
        outcome.versionId = version
        options.printResult(outcome, "Updated \(oldVersion.name), version \(version).\n")
    }

    private static func editUntilValid(_ old: SecretBytes) throws -> FetchedSecretValue {
        let isJSON = SecretObject(old) != nil
        var text = old
        while true {
            text = try Editor.edit(text, suffix: isJSON ? ".json" : ".txt")
            // Remove the trailing newline that editors add.
            if text.endsWithLineBreak, !old.endsWithLineBreak {
                text = text.prefix(
                    text.count - (text.withUnsafeBytes { $0.suffix(2).elementsEqual("\r\n".utf8) } ? 2 : 1))
            }
            guard text.count > 0 else { throw CommandFailure(description: "the file is empty, so nothing was stored") }
            guard let problem = validationError(in: text, wasJSON: isJSON) else {
                return FetchedSecretValue(isText: true, bytes: text)
            }
            guard isatty(STDIN_FILENO) == 1 else {
                throw CommandFailure(description: "\(problem), so nothing was stored")
            }
            _ = FileHandles.write("Not stored: \(problem). Edit it again? [Y/n] ", to: STDERR_FILENO)
            guard let answer = readLine()?.trimmed.lowercased(), ["", "y", "yes"].contains(answer) else {
                throw ExitCode.failure
            }
        }
    }

    private static func validationError(in text: SecretBytes, wasJSON: Bool) -> String? {
        guard text.isUTF8 else { return "the text is not UTF-8" }
        guard wasJSON, SecretObject(text) == nil else { return nil }
        do throws(JSONError) { _ = try JSONReader.readSecret(text.bytes) } catch {
            return "the value is no longer JSON (\(error))"
        }
        return "the value is no longer a JSON object"
    }

    /// Replaces the value only if it is unchanged. PutSecretValue has no condition but moving a label does, so the
    /// value is written as a draft and then made current.
    ///
    /// - Returns: The ID of the new version.
    private static func replace(
        _ old: FetchedVersion, with value: FetchedSecretValue, in secret: inout SingleSecretClient
    ) async throws -> String {
        // Move the current label onto the version that has it. This no-op detects a missing permission or an earlier
        // conflict before a draft exists.
        try await makeCurrent(old.versionID, after: old, in: &secret)
        let version = UUID().uuidString.lowercased()
        try await secret.call("PutSecretValue") { json in
            json.members(of: value, version: version)
            json.array("VersionStages", [draftLabel]) { $0.string($1) }
        }
        var failure: (any Error)?
        do { try await makeCurrent(version, after: old, in: &secret) } catch { failure = error }
        // Errors are ignored: a leftover label is harmless, and the next edit moves it.
        _ = try? await secret.send("UpdateSecretVersionStage") { json in
            json.member("VersionStage", draftLabel)
            json.member("RemoveFromVersionId", version)
        }
        if let failure { throw failure }
        return version
    }

    private static func makeCurrent(_ version: String, after old: FetchedVersion, in secret: inout SingleSecretClient)
        async throws
    {
        let answer = try await secret.moveCurrentLabel(from: old.versionID, to: version)
        if answer.code == "InvalidParameterException",
            try await secret.read(ValueReference(id: old.arn)).versionID != old.versionID
        {
            throw CommandFailure(
                description: "'\(old.name)' was changed while you edited it, and keeps that change; edit it again")
        }
        _ = try await secret.checkResponse(answer)
    }
}
