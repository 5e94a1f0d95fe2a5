internal import AgentConfig
internal import CommandLine

/// The connection options of a command line. An advised command must repeat them, or it calls the default cluster.
package struct ConnectionFlags {
    /// The starts of the advised commands that take connection options.
    private static let apiCommands = ["with aws", "secret ", "access ", "function ", "rotation "]
    /// The advised commands of errors that could act on the wrong cluster. Other errors stay one line.
    private static let errorCommands = ["conclave with aws ", "conclave access key create "]

    /// The options and their values, as they were typed.
    package let words: [String]

    package init(in arguments: [String] = Swift.CommandLine.arguments) {
        let flags = (SettingNames.aws + ["config"]).map { "--" + $0 }
        let ownArguments = Array(arguments.prefix { $0 != "--" })
        words = ownArguments.indices.flatMap { index -> [String] in
            let argument = ownArguments[index]
            if flags.contains(argument) { return Array(ownArguments[index...].prefix(2)) }
            return argument == "--job-token" || flags.contains { argument.hasPrefix($0 + "=") } ? [argument] : []
        }
    }

    /// The options as the end of a command: each word quoted for a shell, and after a space.
    package var suffix: String { words.map { " " + $0.asShellWord }.joined().asOneLine }

    /// Whether the advice has a command that calls the API of the reader's default cluster.
    package static func hasAPICommand(_ advice: String) -> Bool {
        advice.replacing("sudo conclave ", with: "").split(separator: "conclave ", omittingEmptySubsequences: false)
            .dropFirst().contains { command in
                apiCommands.contains(where: command.hasPrefix) && !command.contains("--data-dir")
            }
    }

    /// Returns the sentence that says to repeat these options; nil without options, or without a command for them.
    package func reminder(after advice: String) -> String? {
        guard !words.isEmpty, Self.hasAPICommand(advice) else { return nil }
        let otherTargets = ["--data-dir", "--profile"].filter { advice.contains(" \($0) ") }
        return "Add\(suffix) to these commands"
            + (otherTargets.isEmpty ? "" : ", unless they have \(otherTargets.joined(separator: " or "))")
            + (advice.contains("conclave with aws ") ? "; in 'conclave with', before the program." : ".")
    }

    /// Adds the reminder to an error message that needs it.
    package func addingReminder(toError message: String) -> String {
        // The usage that follows a usage error is no advice.
        let advice = String(message.split(separator: "\nUsage: ").first ?? "")
        guard Self.errorCommands.contains(where: advice.contains), let reminder = reminder(after: advice) else {
            return message
        }
        return message + "\n" + reminder
    }
}
