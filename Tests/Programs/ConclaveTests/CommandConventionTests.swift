import ArgumentParser
import Testing

@testable import EntryPoint
@testable import conclave

/// Walks the command tree without running a command. `test_command_conventions.py` walks the executable.
struct CommandConventionTests {
    private func commands(under command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        [command] + command.configuration.subcommands.flatMap { commands(under: $0) }
    }

    private func conflicts(_ line: String) throws -> [String] {
        let arguments = line.split(separator: " ").map(String.init)
        guard RepeatedOptions.mayRepeat(arguments) else { return [] }
        return try RepeatedOptions(of: CommandPath(arguments, under: Conclave.self).command).conflicts(in: arguments)
    }

    private func suggestion(_ line: String) -> String? {
        CommandSuggestion.message(for: line.split(separator: " ").map(String.init), of: Conclave.self)
    }

    @Test func everyRepeatedOptionAddsUpOrConflicts() throws {
        var count = 0
        for command in commands(under: Conclave.self) where command.configuration.subcommands.isEmpty {
            let options = try RepeatedOptions(of: command)
            for option in options.declarations where option.kind == .option {
                let name = try #require(option.preferredName?.spelling)
                for spelling in option.spellings {
                    count += 1
                    let arguments = [spelling, "a", "\(name)=b"]
                    let conflict = "\(name) is given more than once, with different values"
                    let expected = option.isRepeating || name == "--format" ? [] : [conflict]
                    let actual = options.conflicts(in: arguments)
                    #expect(RepeatedOptions.mayRepeat(arguments) && actual == expected, "\(command) \(spelling)")
                }
            }
        }
        #expect(count > 1_000)
    }

    @Test(arguments: [
        "secret get a --label x --label=x", "secret delete a --force --force", "secret export a/ -o - --output -",
        "run --profile a -- program --profile b", "access request a --reason=--for --for 1h",
        "access request a --approvers x --approvers x",
    ])
    func noConflictIfNothingIsDropped(line: String) throws {
        #expect(try conflicts(line).isEmpty)
    }

    @Test func flagConflictsWithItsNegation() throws {
        #expect(
            try conflicts("operator snapshot schedule --continuous --no-continuous")
                == ["--continuous is given both with and without --no-"])
    }

    @Test func onlyServicesAndTheirChecksTakeAnOverride() throws {
        let services = try commands(under: Conclave.self).filter { try RepeatedOptions(of: $0).isService }
        let expected = ["serve", "check", "operator check", "agent run", "function runner"].map {
            CommandPath(words: $0, under: Conclave.self).command
        }
        #expect(Set(services.map { ObjectIdentifier($0) }) == Set(expected.map { ObjectIdentifier($0) }))
    }

    @Test(arguments: [
        "cluster verify --accept-data-loss", "cluster verify --yes", "region compare a --yes",
        "apply --export --yes",
    ])
    func consentThatIsNotNeededIsAccepted(line: String) throws {
        _ = try Conclave.parseAsRoot(line.split(separator: " ").map(String.init))
    }

    @Test(arguments: [
        "--for 1h", "--require-mfa", "--approvers s", "--approver-person p", "--approvers s --max-duration 1h",
        "--approvers s --rotate-after", "--approvers s --show-names",
    ])
    func revokeRefusesTheTermsOfAGrant(terms: String) throws {
        let options = "--team t --read a \(terms)".split(separator: " ").map(String.init)
        _ = try Conclave.parseAsRoot(["access", "grant"] + options)
        let error = try #require(throws: (any Error).self) { try Conclave.parseAsRoot(["access", "revoke"] + options) }
        #expect(Conclave.message(for: error).contains("removes the whole grant"))
    }

    @Test func everyCommandOfAnIntentNamesTheOthersInItsHelp() {
        for intent in CommandIntent.all {
            for choice in intent.choices {
                let path = CommandPath(words: choice.command, under: Conclave.self)
                #expect(path.unknownWord == nil && path.command.configuration.shouldDisplay, "\(choice.command)")
                #expect(choice.purpose.count <= 74, "\(choice.command)")
                let help = HelpText.completing(Conclave.helpMessage(for: path.command), of: Conclave.self)
                for other in intent.choices {
                    #expect(help.contains("\n  conclave \(other.command)\n      \(other.purpose)"))
                }
            }
        }
    }

    @Test func everyKeywordLeadsToItsCommands() throws {
        for intent in CommandIntent.all {
            for keyword in intent.keywords {
                let message = try #require(suggestion(keyword), "\(keyword)")
                for choice in intent.choices { #expect(message.contains("  conclave \(choice.command)\n")) }
            }
        }
    }

    @Test(arguments: [
        ("promote", "diff"), ("promote", "copy"), ("kv get a", "get"), ("secret put a", "set"), ("download", "export"),
        ("unset", "edit"), ("parameter", "list"), ("ssm", "get"),
    ])
    func commandOfAnotherToolLeadsToASecretCommand(typed: String, meant: String) {
        #expect(suggestion(typed)?.contains("  conclave secret \(meant)\n") == true)
    }

    @Test func keywordCountsOnlyInPlaceOfACommand() {
        #expect(suggestion("secret rename a b")?.contains("conclave secret copy") == true)
        #expect(suggestion("secret get backup extra") == nil)
    }

    @Test func intentOmitsCommandsThatTheProgramLacks() {
        #expect(CommandSuggestion.message(for: ["backup"], of: FunctionGroup.self) == nil)
    }
}
