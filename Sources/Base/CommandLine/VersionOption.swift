package import ArgumentParser

/// A command on which users may try `--version` to choose a version of a secret.
package protocol VersionSelectingCommand: ParsableCommand {
    /// Names the right option, like "to read a version, use --version-id".
    static var versionAdvice: String { get }
}

/// Guards `--version`. ArgumentParser accepts it anywhere, prints the release instead of running the command, and exits
/// with status 0, so a script would take the release for the command's result.
package enum VersionOption {
    private static let name = "--version"

    /// Allows `--version` on the root, and alone after a subcommand that takes no positional arguments.
    package static func check(_ arguments: [String], of root: any ParsableCommand.Type) throws(ValidationError) {
        let words = arguments.prefix { $0 != "--" }
        guard words.contains(where: isVersionOption), !words.contains("--help"), !words.contains("-h") else { return }
        var command = root
        var depth = 0
        for word in words {
            let subcommand = command.configuration.subcommands.first {
                $0._commandName == word || $0.configuration.aliases.contains(word)
            }
            guard let subcommand else { continue }
            command = subcommand
            depth += 1
        }
        let isAlone = arguments.count == depth + 1 && words.contains(name)
        guard !isAlone || takesPositionalArguments(command) else { return }
        let advice =
            (command as? any VersionSelectingCommand.Type)?.versionAdvice
            ?? "to print the release, run '\(root._commandName) \(name)' alone"
        throw ValidationError("this command has no option \(name); \(advice)")
    }

    private static func isVersionOption(_ word: String) -> Bool { word == name || word.hasPrefix(name + "=") }

    private static func takesPositionalArguments(_ command: any ParsableCommand.Type) -> Bool {
        Mirror(reflecting: command.init()).children.contains { $0.value is any PositionalArgument }
    }
}

private protocol PositionalArgument {}

extension Argument: PositionalArgument {}
