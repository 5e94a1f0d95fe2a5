package import Crypto

/// How a command ends: its result for people and for programs, and whether it did what was asked.
package struct CommandReport {
    private let json: () -> String
    private let text: () -> ColouredText
    /// What the user must know although the command did as asked. A fault that it can foresee is refused instead.
    private let warnings: [String]
    /// What was not done as written. It becomes the command's error, so the exit status is not 0.
    private let failure: CommandFailure?
    private var holdsCredential = false

    /// Creates a report whose text is wrapped on a terminal.
    package init(
        _ result: some Encodable, text: @autoclosure @escaping () -> String, warnings: [String] = [],
        failure: CommandFailure? = nil
    ) {
        self.init(result, verbatim: ColouredText(LineWrapping.wrap(text())), warnings: warnings, failure: failure)
    }

    /// Creates a report whose text is never wrapped, such as a table, or a file to copy.
    package init(
        _ result: some Encodable, verbatim text: @autoclosure @escaping () -> ColouredText, warnings: [String] = [],
        failure: CommandFailure? = nil
    ) {
        json = { JSONText.line(result) }
        self.text = text
        self.warnings = warnings
        self.failure = failure
    }

    /// Creates a report whose JSON is a node's own, since a newer node's has members that this program does not know.
    package init(
        nodeJSON: SecretBytes, verbatim text: @autoclosure @escaping () -> ColouredText, warnings: [String] = [],
        failure: CommandFailure? = nil
    ) {
        json = { nodeJSON.unwipedString + "\n" }
        self.text = text
        self.warnings = warnings
        self.failure = failure
    }

    /// Returns a report that is printed by ``FileHandles/printCredential(_:exactly:)``, if the condition holds.
    package func holdingCredential(if condition: Bool = true) -> CommandReport {
        var report = self
        report.holdsCredential = condition
        return report
    }

    /// Prints the result to standard output and the warnings to standard error, and then throws the failure, if any.
    package func print(as format: OutputFormat) throws(CommandFailure) {
        switch format {
        case _ where holdsCredential:
            try FileHandles.printCredential(SecretBytes(utf8: format == .json ? json() : text().plainText))
        case .text: FileHandles.print(coloured: text())
        case .json: FileHandles.print(json())
        }
        warnings.forEach(FileHandles.warn)
        if let failure { throw failure }
    }
}

extension FileHandles {
    /// Prints a warning that cannot wait for the command's ``CommandReport``, as before a question or in a daemon.
    package static func warn(_ sentences: String) { printToStandardError("Warning: " + sentences) }
}
