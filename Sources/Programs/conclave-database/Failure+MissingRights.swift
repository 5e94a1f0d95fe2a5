extension Failure {
    /// The cluster keeps 600 characters of a message, which begins with the error's type and the stage.
    private static let reasonCharacterCountMax = 560

    private static let adviceWithoutSQL =
        "the administrator lacks a right, and its GRANT cannot be shown, since a name in it has repeated spaces or "
        + "invisible characters. Grant it by hand, with the name as the server has it"

    /// Whether the statement names the same objects after a message has flattened and escaped it.
    static func showsExactly(_ statement: String) -> Bool {
        let escaped: [Unicode.GeneralCategory] = [.control, .format, .lineSeparator, .paragraphSeparator]
        let scalars = statement.unicodeScalars
        return !zip(scalars, scalars.dropFirst()).contains { $0 == " " && $1 == " " }
            && !scalars.contains { escaped.contains($0.properties.generalCategory) }
    }

    /// Adds the SQL that gives the administrator the rights that it lacks. A statement is never cut: those that do not
    /// fit are left to the next check. Nor is one shown that a message would alter.
    func advising(_ statements: [String]) -> Failure {
        guard !statements.isEmpty else { return self }
        let exactStatements = statements.filter(Self.showsExactly)
        guard !exactStatements.isEmpty else { return Failure(stage, "\(Self.adviceWithoutSQL). The cause: \(reason)") }
        func text(_ cause: String, _ shown: ArraySlice<String>) -> String {
            "\(cause). As a superuser, run: \(shown.map { $0 + "; " }.joined())Then check again"
                + (shown.count < statements.count ? " for the rest" : "")
        }
        let candidates =
            [text(reason, exactStatements[...])]
            + exactStatements.indices.reversed().map { text("the administrator lacks rights", exactStatements[...$0]) }
        return candidates.first { $0.unicodeScalars.count <= Self.reasonCharacterCountMax }.map { Failure(stage, $0) }
            ?? self
    }
}
