/// Keeps the commands and options of earlier releases working after a rename. They are replaced before the arguments
/// are parsed, so help, man pages and shell completion show only the current spelling.
enum OlderSpellings {
    private static let commands: [(old: [String], new: [String])] = [
        (["check"], ["operator", "check"]),
        (["account"], ["operator", "account"]),
        (["provider"], ["operator", "provider"]),
        (["audit", "on"], ["audit", "enable"]),
        (["audit", "off"], ["audit", "disable"]),
        (["operator", "seal", "test"], ["operator", "seal", "check"]),
    ]

    /// Each command is in its current spelling.
    private static let options: [(command: [String], old: String, new: String)] = [
        (["access", "grant"], "--print", "--dry-run"),
        (["sign-in", "grant"], "--print", "--dry-run"),
        (["audit", "repair"], "--accept-loss", "--accept-data-loss"),
        (["operator", "snapshot", "schedule"], "--off", "--disable"),
        (["serve"], "--tls-name", "--tls-names"),
        (["operator", "check"], "--tls-name", "--tls-names"),
        (["operator", "init"], "--tls-name", "--tls-names"),
        (["operator", "snapshot", "restore"], "--tls-name", "--tls-names"),
    ]

    /// - Parameter arguments: The command line without the program's name.
    static func replaced(in arguments: [String]) -> [String] {
        if arguments.first == "help" { return ["help"] + replacingCommandAndOptions(in: Array(arguments.dropFirst())) }
        return replacingCommandAndOptions(in: arguments)
    }

    private static func replacingCommandAndOptions(in arguments: [String]) -> [String] {
        var words = arguments
        if let command = commands.first(where: { words.starts(with: $0.old) }) {
            words.replaceSubrange(..<command.old.count, with: command.new)
        }
        let optionsEnd = words.firstIndex(of: "--") ?? words.endIndex
        for option in options where words.starts(with: option.command) {
            for index in 0..<optionsEnd where words[index] == option.old || words[index].hasPrefix(option.old + "=") {
                words[index] = option.new + words[index].dropFirst(option.old.count)
            }
        }
        return words
    }
}
