internal import ArgumentParser

/// The command that the first words of a command line select.
struct CommandPath {
    private(set) var command: any ParsableCommand.Type
    /// The command's full name, starting with the program's.
    private(set) var name: String
    /// The first word that is not a subcommand.
    private(set) var unknownWord: String?

    init(_ words: some Sequence<String>, under root: any ParsableCommand.Type) {
        command = root
        name = root._commandName
        for word in words {
            let subcommand = command.configuration.subcommands.first {
                $0._commandName == word || $0.configuration.aliases.contains(word)
            }
            guard let subcommand else {
                unknownWord = word
                return
            }
            command = subcommand
            name += " " + subcommand._commandName
        }
    }

    init(words: String, under root: any ParsableCommand.Type) {
        self.init(words.split(separator: " ").map(String.init), under: root)
    }
}
