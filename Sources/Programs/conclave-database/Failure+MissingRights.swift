extension Failure {
    /// The cluster keeps 600 characters of a message, which begins with the error's type and the stage.
    private static let reasonCharacterCountMax = 560

    /// Adds the SQL that gives the administrator the rights that it lacks. A statement is never cut: those that do not
    /// fit are left to the next check.
    func advising(_ statements: [String]) -> Failure {
        guard !statements.isEmpty else { return self }
        func text(_ cause: String, _ shown: ArraySlice<String>) -> String {
            "\(cause). As a superuser, run: \(shown.map { $0 + "; " }.joined())Then check again"
                + (shown.count < statements.count ? " for the rest" : "")
        }
        let candidates =
            [text(reason, statements[...])]
            + statements.indices.reversed().map { text("the administrator lacks rights", statements[...$0]) }
        return candidates.first { $0.unicodeScalars.count <= Self.reasonCharacterCountMax }.map { Failure(stage, $0) }
            ?? self
    }
}
