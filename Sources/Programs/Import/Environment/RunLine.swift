internal import SecretReader

/// How `conclave run` gives a program stored variables under their stored names.
///
/// The console's run-line.js follows the same rule. Tests/Console/test_run_line.py compares the two, and runs both.
enum RunLine {
    /// With these, a program gets the variables as the `.env` file had them, and the user's own variables win.
    static let options = RunOptions(names: .keep)

    /// Returns the arguments that select one JSON secret or, if `secret` is nil, the folder `prefix`.
    static func arguments(secret: String?, prefix: String) -> [String] {
        let (option, name) = secret.map { ("--secret", $0) } ?? ("--prefix", prefix)
        // As a word of its own, such a name would be taken for an option.
        let selection = name.hasPrefix("-") ? ["\(option)=\(name)"] : [option, name]
        return selection + (options.names.map { ["--names", $0.rawValue] } ?? [])
    }
}
