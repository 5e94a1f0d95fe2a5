internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Import
internal import SecretReader

struct SecretEdit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "edit", abstract: "Change the value of a secret in your editor.",
        discussion: """
            $EDITOR gets a file in memory. If the secret gets another value meanwhile, the command stores nothing, and on a \
            terminal offers to open both values in the editor.

            The editor is $EDITOR, else $VISUAL, else vi. Nothing is stored if the text is unchanged or empty, or if \
            the editor fails. If the edit looks like a mistake, such as broken JSON, the command offers to edit \
            it again or to store it anyway; without a terminal, it stores nothing. The same goes for another server, \
            user or password in a database login that rotates.

            Example:
              conclave secret edit prod/shop/db
            """)

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @Flag(help: "Store the text even if it looks like a mistake.")
    var force = false

    @OptionGroup var login: NewLoginOption
    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        secret.client.preparesWrites = true
        secret.client.loginRule = login.rule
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
            let newValue = try editUntilAccepted(draft, replacing: base)
            guard newValue != base.value else { return try report(nil, after: base) }
            let version: String
            do {
                guard let stored = try await Self.store(newValue, replacing: base, in: secret) else {
                    draft = newValue.bytes
                    continue
                }
                version = stored
            } catch let refusal as LoginRefused {
                throw refusal
            } catch let conflict as EditConflict {
                try Self.offerToEditAgain(
                    after: conflict, question: "\(conflict.cause). Edit it again, with both values?")
                base = conflict.current
                draft = conflict.text(with: newValue.bytes)
                continue
            } catch {
                try Self.offerToEditAgain(
                    after: error, question: AccessDenial.rewording("Error: \(error)\nYour text is kept. Edit it again?")
                )
                draft = newValue.bytes
                continue
            }
            return try report(version, after: base)
        }
    }

    /// Returns the new version's ID; nil if the user wants to edit a refused login again.
    private static func store(
        _ value: FetchedSecretValue, replacing base: FetchedVersion, in secret: SingleSecretClient
    )
        async throws -> String?
    {
        var secret = secret
        var version: String
        do { version = try await secret.replace(base, with: value) } catch let refusal as LoginRefused {
            await secret.client.close()
            let question = "Not stored. \(refusal.cause)\nYour text is kept. Edit it again?"
            if try ask(question, default: true, orThrow: refusal) { return nil }
            let consent = "Does the database have this login already? If not, your text is discarded."
            guard try ask(consent, default: false, orThrow: refusal) else { throw refusal }
            secret.client.loginRule = nil
            version = try await secret.replace(base, with: value)
        }
        await secret.warnOfFollowers(of: base.name, arn: base.arn)
        return version
    }

    /// - Parameter newVersion: Nil if nothing was changed.
    private func report(_ newVersion: String?, after base: FetchedVersion) throws {
        var outcome = SecretOutcome(name: base.name, arn: base.arn, versionId: newVersion ?? base.versionID)
        outcome.changed = newVersion != nil
        try CommandReport(
            outcome,
            text: newVersion.map { "Updated \(base.name), version \($0).\n" } ?? "\(base.name) is unchanged.\n"
        ).print(as: options.format)
    }

    /// Returns if the user wants to edit again.
    private static func offerToEditAgain(after failure: any Error, question: String) throws {
        guard try ask(question, default: true, orThrow: failure) else { throw ExitCode.failure }
    }

    /// Throws `failure` if there is no terminal.
    private static func ask(_ question: String, default answer: Bool, orThrow failure: any Error) throws -> Bool {
        guard let answer = YesNoQuestion.ask(question, default: answer) else { throw failure }
        return answer
    }

    private func editUntilAccepted(_ draft: SecretBytes, replacing base: FetchedVersion) throws -> FetchedSecretValue {
        let old = base.value
        var text = draft
        while true {
            text = try Editor.edit(text, suffix: old.isJSONObject ? ".json" : ".txt")
            // Editors end the last line, also of several.
            if text.endsWithLineBreak, !old.bytes.endsWithLineBreak { text = text.withoutFinalLineEnd }
            guard FetchedSecretValue(isText: true, bytes: text) != old else { return old }
            text = text.asEntered
            guard text.count > 0 else { throw CommandFailure("the file is empty, so nothing was stored") }
            let new = FetchedSecretValue(isText: true, bytes: text)
            if let problem = Self.validationError(in: text) {
                try Self.offerToEditAgain(
                    after: CommandFailure("\(problem), so nothing was stored"),
                    question: "Not stored: \(problem). Edit it again?")
            } else if try accepts(new, replacing: base) {
                return new
            }
        }
    }

    /// Returns false if the user wants to edit again. Nobody loses an edit to a doubt without being asked.
    private func accepts(_ new: FetchedSecretValue, replacing base: FetchedVersion) throws -> Bool {
        var doubts = Doubts()
        for doubt in ValueDoubt.all(for: new, editedFrom: base.value) { doubts.add(doubt.cause, at: base.name) }
        do { try doubts.refuse(unlessForced: force) } catch {
            let question = doubts.lines.joined(separator: "\n") + "\nYour text is kept. Edit it again?"
            if try Self.ask(question, default: true, orThrow: error) { return false }
            guard try Self.ask("Store it as it is? If not, it is discarded.", default: false, orThrow: error) else {
                throw CommandFailure("nothing was stored")
            }
        }
        return true
    }

    /// Returns what not even `--force` can store.
    private static func validationError(in text: SecretBytes) -> String? {
        guard text.isUTF8 else { return "the text is not UTF-8" }
        return EditConflict.hasMarkers(text) ? "the lines that mark the conflict are still there" : nil
    }
}
