internal import ArgumentParser
internal import Encodings

/// Suggests commands for a mistyped one. ArgumentParser suggests only options, and reports a mistyped command as an
/// unexpected argument.
enum CommandSuggestion {
    private static let countMax = 3

    /// - Returns: A "did you mean" message if the first unknown word is in a subcommand position and resembles a
    ///   command; otherwise nil.
    static func message(for arguments: [String], of root: any ParsableCommand.Type) -> String? {
        var group = root
        var path = root._commandName
        for word in arguments.prefix(while: { !$0.hasPrefix("-") }) {
            guard
                let subcommand = subcommands(of: group).first(where: {
                    $0._commandName == word || $0.configuration.aliases.contains(word)
                })
            else {
                let suggestions = commands(resembling: word, in: group).prefix(countMax).map { "'\(path) \($0)'" }
                return suggestions.isEmpty
                    ? nil : "'\(path)' has no command '\(word)'. Did you mean \(suggestions.joined(separator: " or "))?"
            }
            group = subcommand
            path = "\(path) \(word)"
        }
        return nil
    }

    private static func subcommands(of group: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        group.configuration.subcommands
    }

    /// Returns the group's commands that start with `word`; failing that, commands of that name one level down; failing
    /// that, commands with a similar spelling.
    private static func commands(resembling word: String, in group: any ParsableCommand.Type) -> [String] {
        let visibleCommands = subcommands(of: group).filter { $0.configuration.shouldDisplay }
        let names = visibleCommands.map { $0._commandName }
        let prefixMatches = names.filter { !word.isEmpty && $0.hasPrefix(word) }
        guard prefixMatches.isEmpty else { return prefixMatches }
        let parents = visibleCommands.filter { parent in subcommands(of: parent).contains { $0._commandName == word } }
            .map {
                $0._commandName
            }
        // Several groups have a `list` or a `delete`; suggest the most commonly used group, `secret`, first.
        let nestedMatches = (parents.filter { $0 == "secret" } + parents.filter { $0 != "secret" }).map {
            "\($0) \(word)"
        }
        return nestedMatches.isEmpty ? Spelling.nearest(to: word, among: names) : nestedMatches
    }
}
