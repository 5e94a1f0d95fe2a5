internal import ArgumentParser

/// Adjusts ArgumentParser's help output. ArgumentParser wraps a command's discussion and prints it before the options,
/// but an example belongs at the end and must stay on one line.
enum HelpText {
    /// Starts the last paragraph of a discussion. `Deploy/manual.py` also searches for this text.
    private static let exampleMarker = "Example:\n"
    private static let usageMarker = "\n\nUSAGE: "

    /// Formats a validation error with the subcommand's usage. ArgumentParser would show the usage of `root` for an
    /// error thrown outside its parser.
    static func usageError(_ error: ValidationError, of arguments: [String], under root: any ParsableCommand.Type)
        -> String
    {
        var command = root
        var path = root._commandName
        for word in arguments {
            let subcommands = command.configuration.subcommands
            guard
                let next = subcommands.first(where: {
                    $0._commandName == word || $0.configuration.aliases.contains(word)
                })
            else { break }
            command = next
            path = "\(path) \(next._commandName)"
        }
        return
            "Error: \(error.message)\nUsage: \(root.usageString(for: command))\n  See '\(path) --help' for more information."
    }

    /// - Parameter text: ArgumentParser's help for a command under `root`. Any other text is returned unchanged.
    static func endingWithExample(_ text: String, of root: any ParsableCommand.Type) -> String {
        guard let usage = text.firstRange(of: usageMarker),
            let wrappedExample = text[..<usage.lowerBound].firstRange(of: "\n\n" + exampleMarker)
        else { return text }
        var command = root
        for word in text[usage.upperBound...].prefix(while: { $0 != "\n" }).split(separator: " ").dropFirst() {
            guard let subcommand = command.configuration.subcommands.first(where: { $0._commandName == word }) else {
                break
            }
            command = subcommand
        }
        let discussion = command.configuration.discussion
        guard let start = discussion.firstRange(of: exampleMarker)?.upperBound else { return text }
        var rest = text[..<wrappedExample.lowerBound] + text[usage.lowerBound...]
        while rest.last == "\n" { rest.removeLast() }
        return "\(rest)\n\nEXAMPLE:\n\(discussion[start...])"
    }
}
