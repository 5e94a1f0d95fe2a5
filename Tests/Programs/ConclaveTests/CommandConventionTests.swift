import ArgumentParser
import Testing

@testable import EntryPoint
@testable import conclave

/// Walks the command tree without running a command. `test_command_conventions.py` walks the executable.
struct CommandConventionTests {
    private func commands(under command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        [command] + command.configuration.subcommands.flatMap { commands(under: $0) }
    }

    private func warnings(_ line: String) throws -> [String] {
        let arguments = line.split(separator: " ").map(String.init)
        guard RepeatedOptions.mayRepeat(arguments) else { return [] }
        return try RepeatedOptions(of: CommandPath(arguments, under: Conclave.self).command).warnings(for: arguments)
    }

    private func suggestion(_ line: String) -> String? {
        CommandSuggestion.message(for: line.split(separator: " ").map(String.init), of: Conclave.self)
    }

    @Test func everyRepeatedOptionAddsUpOrIsReported() throws {
        var count = 0
        for command in commands(under: Conclave.self) where command.configuration.subcommands.isEmpty {
            let options = try RepeatedOptions(of: command)
            for option in options.declarations where option.kind == .option {
                let name = try #require(option.preferredName?.spelling)
                for spelling in option.spellings {
                    count += 1
                    let arguments = [spelling, "a", "\(name)=b"]
                    let warning = "\(name) is given more than once, and only its last value is used"
                    let expected: [String]? = option.isRepeating ? [] : name == "--approvers" ? nil : [warning]
                    let actual = try? options.warnings(for: arguments)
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
    func noWarningIfNothingIsDropped(line: String) throws {
        #expect(try warnings(line).isEmpty)
    }

    @Test func overriddenFlagIsReported() throws {
        #expect(
            try warnings("operator snapshot schedule --continuous --no-continuous")
                == ["--continuous is ignored, since --no-continuous follows it"])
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
