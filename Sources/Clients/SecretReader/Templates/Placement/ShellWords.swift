/// Follows the words of a list of commands, to find those that single quotes do not protect: words that are evaluated
/// a second time.
struct ShellWords {
    private enum State {
        case commandStart, argument
        /// After the name of a shell, after its `-c` or after `trap`, and in the word that these run.
        case shellOptions, beforeScript, script
        case eval, letArguments
        /// In `[[ ... ]]`: anywhere, after an arithmetic operator, and in its right operand.
        case test, beforeOperand, operand
        /// In `name=(...)`.
        case array
    }

    static let arithmetic = Placement.fragile(
        reason: "cannot protect a value that a shell evaluates as arithmetic; "
            + "write [ {{secret:NAME|shell}} -eq 1 ] or $(expr {{secret:NAME|shell}} + 1)",
        forbidden: ShellSyntax.substitutions)

    static let shells: Set = ["sh", "ash", "bash", "dash", "ksh", "zsh"]
    static let keywords: Set = ["if", "then", "elif", "else", "while", "until", "do", "!", "{", "-"]
    private static let arithmeticOperators: Set = ["-eq", "-ne", "-lt", "-le", "-gt", "-ge", "-v"]

    /// The text so far that is evaluated a second time, without the first shell's quotes.
    var script: [UInt8] = []

    private var state = State.commandStart
    /// The placeholders in the current word, without those in its command substitutions.
    private var markers: [Int] = []
    private var previousWord = ""
    private var isInTrap = false
    private(set) var isInAssignment = false
    /// Whether the current word follows a `<` or `>`, so that it is no argument.
    private var isInRedirection = false
    /// Whether the current word is a placeholder that holds the script itself, as in `sh -c VALUE`.
    private var isWholeScript = false

    /// Whether the command has `ssh` or `su`, which give their arguments to a second shell.
    private(set) var hasSecondShell = false

    /// Whether the command so far is a shell without a script, which therefore runs its input.
    var runsInput: Bool { state == .shellOptions }
    var isInArray: Bool { state == .array }
    var isInScript: Bool { !isInRedirection && (state == .script || state == .eval) }
    private var isInTest: Bool { [.test, .beforeOperand, .operand].contains(state) }

    var scriptAdvice: String {
        if isInTrap { return #"assign it to a variable: A={{secret:NAME|shell}}; trap 'app "$A"' EXIT"# }
        return state == .eval
            ? #"assign it to a variable: A={{secret:NAME|shell}}; eval 'app "$A"'"#
            : #"pass it as "$1": sh -c 'app "$1"' sh {{secret:NAME|shell}}"#
    }

    /// What the shell interprets in an unquoted part of the current word.
    var unquotedSyntax: [String] { ShellSyntax.unquoted + (isInAssignment ? [] : ShellSyntax.braceExpansions) }

    /// Returns the state inside a `(` that is no command substitution.
    func parenthesized(isAssigned: Bool) -> ShellWords {
        var inner = ShellWords()
        if isInTest { inner.state = .test } else if isAssigned { inner.state = .array }
        return inner
    }

    mutating func endCommand() {
        if !isInTest, !isInArray { state = .commandStart }
        hasSecondShell = false
    }

    /// - Parameter bytes: The word, up to its first blank or operator.
    /// - Returns: The placeholders of the previous word, if this one makes it an arithmetic operand.
    mutating func startWord(_ bytes: Placement.Outline, isRedirection: Bool) -> [Int] {
        let word = String(decoding: bytes, as: UTF8.self)
        defer {
            markers = []
            previousWord = word
        }
        if isInTest, Self.arithmeticOperators.contains(word) {
            state = .beforeOperand
            return markers
        }
        if ["ssh", "su"].contains(word.split(separator: "/").last) { hasSecondShell = true }
        let isAssignment = bytes.drop { $0.isWordCharacter }.starts(with: "=")
        isInAssignment = isAssignment && (state == .commandStart || previousWord == "eval")
        isInRedirection = isRedirection
        isWholeScript = bytes.elementsEqual([Placement.marker]) && (state == .beforeScript || previousWord == "eval")
        if state != .eval { script = [] }
        if state == .commandStart { isInTrap = word == "trap" }
        state = state(in: word, isAssignment: isAssignment)
        return []
    }

    /// - Parameter scriptSyntax: What takes effect if the word is evaluated a second time.
    mutating func placeMarker(at index: Int, scriptSyntax: [String]) -> Placement? {
        markers.append(index)
        return switch state {
        case _ where isInScript:
            .fragile(
                reason: "cannot protect a value that \(isInTrap ? "trap" : "eval or sh -c") reads a second time; "
                    + scriptAdvice,
                forbidden: isWholeScript ? [] : scriptSyntax)
        case .operand, .letArguments: Self.arithmetic
        default: nil
        }
    }

    private static func isOption(_ word: String, withOneOf letters: String) -> Bool {
        word.utf8.first?.isOne(of: "-+") == true && !word.hasPrefix("--") && word.contains { letters.contains($0) }
    }

    private func state(in word: String, isAssignment: Bool) -> State {
        switch state {
        case .eval, .letArguments, .array: return state
        case .beforeOperand: return .operand
        case .test, .operand: return word == "]]" ? .argument : .test
        case .shellOptions, .beforeScript:
            let isOperand =
                Self.isOption(previousWord, withOneOf: "oO") || ["--rcfile", "--init-file"].contains(previousWord)
            // A number is the file descriptor of a redirection.
            if isOperand || isInRedirection || Int(word) != nil { return state }
            if Self.isOption(word, withOneOf: "c") { return .beforeScript }
            if word.hasPrefix("-") || word.hasPrefix("+") { return state }
            if state == .beforeScript { return .script }
        default: break
        }
        if word == "[[" { return .test }
        if Self.shells.contains(String(word.split(separator: "/").last ?? "")) { return .shellOptions }
        guard state == .commandStart else { return .argument }
        // A command may follow a key, as in YAML or a Procfile.
        if isAssignment || Self.keywords.contains(word) || (word.hasSuffix(":") && word != ":") { return .commandStart }
        if ["command", "builtin", "time", "-p", "--"].contains(word) { return .commandStart }
        if isInTrap { return .beforeScript }
        return word == "eval" ? .eval : word == "let" ? .letArguments : .argument
    }
}
