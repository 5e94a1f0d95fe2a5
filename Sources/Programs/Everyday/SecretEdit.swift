internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Import
internal import JSON
internal import SecretReader

struct SecretEdit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "edit", abstract: "Change the value of a secret in your editor.",
        discussion: """
            $EDITOR gets a file in memory. If the secret gets another value meanwhile, the command stores nothing, and on a \
            terminal offers to open both values in the editor.

            The editor is $EDITOR, else $VISUAL, else vi. Nothing is stored if the text is unchanged or empty, or if \
            the editor fails. A JSON object must stay one.

            Example:
              conclave secret edit prod/shop/db
            """)

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        var base = try await secret.read(ValueReference(id: secret.id))
        guard base.value.isText else {
            throw CommandFailure("'\(base.name)' is binary; replace it with 'conclave secret set --file'")
        }
        // Use the ARN, since the name may belong to another secret by the time of the write.
        secret.id = base.arn
        var draft = base.value.bytes
        while true {
            // Close the connection before editing: the node would close it when idle, and the editor must not inherit it.
            await secret.client.close()
            let newValue = try Self.editUntilValid(draft, replacing: base.value.bytes)
            guard newValue != base.value else { return report(nil, after: base) }
            do {
                let rotationWarning = try await secret.rotationWarning(
                    writing: newValue.bytes, replacing: base.value.bytes)
                report(try await secret.replace(base, with: newValue), after: base)
                if let rotationWarning { FileHandles.printToStandardError(rotationWarning) }
                return Self.warn(about: newValue.bytes, replacing: base.value.bytes)
            } catch let conflict as EditConflict {
                try Self.offerToEditAgain(
                    after: conflict, question: "\(conflict.cause). Edit it again, with both values?")
                base = conflict.current
                draft = conflict.text(with: newValue.bytes)
            } catch {
                try Self.offerToEditAgain(
                    after: error, question: AccessDenial.rewording("Error: \(error)\nYour text is kept. Edit it again?")
                )
                draft = newValue.bytes
            }
        }
    }

    /// - Parameter newVersion: Nil if nothing was changed.
    private func report(_ newVersion: String?, after base: FetchedVersion) {
        var outcome = SecretOutcome(name: base.name, arn: base.arn, versionId: newVersion ?? base.versionID)
        outcome.changed = newVersion != nil
        options.printResult(
            outcome, newVersion.map { "Updated \(base.name), version \($0).\n" } ?? "\(base.name) is unchanged.\n")
    }

    /// Warns only about what the edit has introduced.
    private static func warn(about new: SecretBytes, replacing old: SecretBytes) {
        let oldWarnings = ValueWarning.all(for: old)
        for warning in ValueWarning.all(for: new) where !oldWarnings.contains(warning) {
            FileHandles.printToStandardError(warning.message(file: nil))
        }
    }

    /// Returns if the user wants to edit again. Without a terminal, throws `failure`.
    private static func offerToEditAgain(after failure: any Error, question: String) throws {
        guard isatty(STDIN_FILENO) == 1 else { throw failure }
        guard YesNoQuestion.ask(question, default: true) == true else { throw ExitCode.failure }
    }

    private static func editUntilValid(_ draft: SecretBytes, replacing old: SecretBytes) throws -> FetchedSecretValue {
        let isJSON = SecretObject(old) != nil
        var text = draft
        while true {
            text = try Editor.edit(text, suffix: isJSON ? ".json" : ".txt")
            // Remove the trailing newline that editors add.
            if text.endsWithLineBreak, !old.endsWithLineBreak {
                text = text.prefix(
                    text.count - (text.withUnsafeBytes { $0.suffix(2).elementsEqual("\r\n".utf8) } ? 2 : 1))
            }
            guard text.count > 0 else { throw CommandFailure("the file is empty, so nothing was stored") }
            guard let problem = validationError(in: text, wasJSON: isJSON) else {
                return FetchedSecretValue(isText: true, bytes: text)
            }
            try offerToEditAgain(
                after: CommandFailure("\(problem), so nothing was stored"),
                question: "Not stored: \(problem). Edit it again?")
        }
    }

    private static func validationError(in text: SecretBytes, wasJSON: Bool) -> String? {
        guard text.isUTF8 else { return "the text is not UTF-8" }
        guard !EditConflict.hasMarkers(text) else { return "the lines that mark the conflict are still there" }
        guard wasJSON, SecretObject(text) == nil else { return nil }
        do throws(JSONError) { _ = try JSONReader.readSecret(text.bytes) } catch {
            return "the value is no longer JSON (\(error))"
        }
        return "the value is no longer a JSON object"
    }
}
