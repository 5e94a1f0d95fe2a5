internal import ArgumentParser
internal import Encodings

/// Suggests commands for a mistyped or guessed one. ArgumentParser suggests only options, and reports an unknown
/// command as an unexpected argument.
enum CommandSuggestion {
    private static let countMax = 3

    /// - Returns: A message if the first unknown word is in a subcommand position, and resembles a command or names a
    ///   ``CommandIntent``; otherwise nil.
    static func message(for arguments: [String], of root: any ParsableCommand.Type) -> String? {
        let path = CommandPath(arguments.prefix { !$0.hasPrefix("-") }, under: root)
        guard let word = path.unknownWord, !subcommands(of: path.command).isEmpty else { return nil }
        let problem = "'\(path.name)' has no command '\(word)'."
        let tasks = CommandIntent.all.filter { $0.keywords.contains(word.lowercased()) }.compactMap { intent in
            intent.text(under: root).map { "\n\nTo \(intent.task):\n\($0)" }
        }
        var names = commands(matching: word, in: path.command)
        // A keyword is not a typo: 'region move' must not suggest 'region remove'.
        if names.isEmpty, tasks.isEmpty {
            names = Spelling.nearest(to: word, among: subcommands(of: path.command).map { $0._commandName })
        }
        let suggestions = names.prefix(countMax).map { "'\(path.name) \($0)'" }.joined(separator: " or ")
        let advice =
            (names.isEmpty ? "" : " Did you mean \(suggestions)?") + (tasks.isEmpty ? "" : tasks.joined() + "\n")
        return advice.isEmpty ? nil : problem + advice
    }

    /// Returns the message for a request for help on an unknown command, which ArgumentParser answers with the help of
    /// the parent.
    static func message(forHelp arguments: [String], of root: any ParsableCommand.Type) -> String? {
        message(for: arguments.first == "help" ? Array(arguments.dropFirst()) : arguments, of: root)
    }

    private static func subcommands(of group: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        group.configuration.subcommands.filter { $0.configuration.shouldDisplay }
    }

    /// Returns the group's commands that start with `word`; failing that, commands of that name one level down.
    private static func commands(matching word: String, in group: any ParsableCommand.Type) -> [String] {
        let visibleCommands = subcommands(of: group)
        let names = visibleCommands.map { $0._commandName }
        let prefixMatches = names.filter { !word.isEmpty && $0.hasPrefix(word) }
        guard prefixMatches.isEmpty else { return prefixMatches }
        let parents = visibleCommands.filter { parent in subcommands(of: parent).contains { $0._commandName == word } }
            .map {
                $0._commandName
            }
        // Several groups have a `list` or a `delete`; suggest the most commonly used group, `secret`, first.
        return (parents.filter { $0 == "secret" } + parents.filter { $0 != "secret" }).map { "\($0) \(word)" }
    }
}
