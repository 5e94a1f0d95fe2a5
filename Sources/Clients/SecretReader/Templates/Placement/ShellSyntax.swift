/// The texts that a POSIX shell or Bash interprets in each context, to be searched for in the output of `|shell`.
///
/// The lists are narrow, since a value that arrives intact must not be refused: `a$%` and `a\b` are plain text inside
/// double quotes. Wildcards are left out, since they expand only if a file matches.
enum ShellSyntax {
    static let substitutions = ["$(", "`"]
    static let expansions: [String] =
        substitutions
        + (UInt8(0)..<128).filter { $0.isWordCharacter || $0.isOne(of: "{[@*#?-$!") }.map { "$\(Unicode.Scalar($0))" }
    static let lineContinuation = "\\\n"
    private static let escapes = ["\\\\", "\\$", lineContinuation]

    static let inBackticks = escapes + ["`"]
    static let inHereDocument = expansions + escapes
    static let inDoubleQuotes = inHereDocument + ["\""]
    static let unquoted = expansions + " \t\n;&|<>()\\\"".map { String($0) }
    static let braceExpansions = [",", ".."].map { "{\(Placement.anyText)\($0)\(Placement.anyText)}" }

    /// A single quote in the value, as the filter writes it.
    static let singleQuote = #"'\''"#
    /// A backslash before the filter's closing quote. The one in ``singleQuote`` does not match.
    static let finalBackslashes: [String] = (UInt8(1)..<128).filter { $0 != "'" }.map { "\(Unicode.Scalar($0))\\'" }

    /// A home directory at the start of the value, which follows the filter's opening quote.
    static let homeDirectories = ["'~'", "'~/"]
    static let atWordStart = homeDirectories + ["'#", "'*'"]
}
