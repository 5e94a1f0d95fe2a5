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
        let path = CommandPath(arguments, under: root)
        return "Error: \(error.message)\nUsage: \(root.usageString(for: path.command))\n"
            + "  See '\(path.name) --help' for more information."
    }

    /// Ends a command's help with the commands for the same tasks, and then its example.
    ///
    /// - Parameter text: ArgumentParser's help for a command under `root`. Any other text is returned unchanged.
    static func completing(_ text: String, of root: any ParsableCommand.Type) -> String {
        guard let usage = text.firstRange(of: usageMarker) else { return text }
        let words = text[usage.upperBound...].prefix { $0 != "\n" }.split(separator: " ").dropFirst()
        let path = CommandPath(words.map(String.init), under: root)
        var sections = CommandIntent.all
            .filter { $0.choices.contains { "\(root._commandName) \($0.command)" == path.name } }
            .compactMap { intent in intent.text(under: root).map { "TO \(intent.task.uppercased()):\n\($0)" } }
        var body = text
        let discussion = path.command.configuration.discussion
        if let wrappedExample = text[..<usage.lowerBound].firstRange(of: "\n\n" + exampleMarker),
            let start = discussion.firstRange(of: exampleMarker)?.upperBound
        {
            body.removeSubrange(wrappedExample.lowerBound..<usage.lowerBound)
            sections.append("EXAMPLE:\n\(discussion[start...])")
        }
        while !sections.isEmpty, body.last == "\n" { body.removeLast() }
        return ([body] + sections).joined(separator: "\n\n")
    }
}
