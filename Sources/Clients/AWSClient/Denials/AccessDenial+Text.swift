internal import CommandLine

extension AccessDenial {
    private static let namesShown = 3

    /// Rewords each access-denied error in a message, and leaves its other lines.
    ///
    /// - Parameter width: The terminal's width; nil for a pipe, where an error stays one line.
    package static func rewording(_ text: String, width: Int? = LineWrapping.errorWidth) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            guard let denial = AccessDenial(String(line.trimmingPrefix("Error: "))) else { return String(line) }
            return (line.hasPrefix("Error: ") ? "Error: " : "")
                + denial.text(
                    names: denial.name.map { [$0] } ?? [], commands: denial.requestCommand.map { [$0] } ?? [],
                    width: width)
        }.joined(separator: "\n")
    }

    /// Says what is refused and what to do, and then gives AWS's code and the cause.
    func text(names: [String], commands: [String], width: Int?) -> String {
        let shownNames =
            names.prefix(Self.namesShown).joined(separator: ", ")
            + (names.count > Self.namesShown ? " and \(names.count - Self.namesShown) more" : "")
        let headline = attempt.map { "You may not \($0)\(names.isEmpty ? "" : " " + shownNames)." }
        let remedy = commands.isEmpty ? advice : names.count > 1 ? "Request them:" : "Request it:"
        let start = [headline, remedy].compactMap { $0 }.joined(separator: " ")
        let note = notes.prefix(1).uppercased() + notes.dropFirst()
        let paragraphs = [start, note, "(\(details))"].filter { !$0.isEmpty }.map(\.asOneLine)
        let commands = commands.map(\.asOneLine)
        guard width != nil else {
            // In one line, the parenthesis shows where a command ends.
            let rest = commands.isEmpty ? Array(paragraphs.dropFirst()) : paragraphs.dropFirst().reversed()
            return ([paragraphs[0], commands.joined(separator: "; ")] + rest).filter { !$0.isEmpty }
                .joined(separator: " ")
        }
        let rest = paragraphs.dropFirst().map { LineWrapping.wrap($0, after: "  ", to: width) }
        return ([paragraphs[0]] + commands.map { "  " + $0 } + rest).joined(separator: "\n")
    }

    /// What to do if no request is possible; nil if ``notes`` says it.
    private var advice: String? {
        if attempt == nil || ErrorPhrase.removesProtection.occurs(in: notes) { return nil }
        if ErrorPhrase.tokenNotAuthorized.occurs(in: cause) {
            return notes.isEmpty ? "Ask an administrator to check the role's trust policy." : nil
        }
        if ErrorPhrase.sessionPolicy.occurs(in: cause) { return "Use a session whose policy allows it." }
        if ErrorPhrase.explicitDeny.occurs(in: cause) { return "Ask an administrator to remove the Deny." }
        if ErrorPhrase.permissionsBoundary.occurs(in: cause) {
            return "Ask an administrator to widen your permissions boundary."
        }
        return "Ask an administrator for access."
    }

    private var details: String {
        let call = action.map { "\(caller ?? "the caller") is not authorized to perform: \($0)" }
        // Only an administrator needs the caller and the action, and a request involves none.
        let explanation = [requestCommand == nil ? call ?? "" : "", cause].filter { !$0.isEmpty }.joined(separator: " ")
        return (context + [code, explanation]).filter { !$0.isEmpty }.joined(separator: ": ")
    }
}

extension FileHandles {
    /// Prints the error that ends a command, for a command that chooses its own exit status.
    package static func printError(_ error: any Error) {
        printToStandardError(ConnectionFlags().addingReminder(toError: AccessDenial.rewording("Error: \(error)")))
    }
}
