/// Follows the words of a list of commands, to find those that single quotes do not protect: words that are evaluated
/// a second time.
struct ShellWords {
    private enum State {
        case commandStart, argument
        /// After the name of a shell, after its `-c`, and in the word that `-c` runs.
        case shellOptions, beforeScript, script
        case eval, letArguments
        /// In `[[ ... ]]`: anywhere, after an arithmetic operator, and in its right operand.
        case test, beforeOperand, operand
        /// In `name=(...)`.
        case array
    }

    static let arithmetic = Placement.suspect(
        reason: "cannot protect a value that a shell evaluates as arithmetic; "
            + "write [ {{secret:NAME|shell}} -eq 1 ] or $(expr {{secret:NAME|shell}} + 1)",
        forbidden: ShellSyntax.substitutions)

    static let shells: Set = ["sh", "ash", "bash", "dash", "ksh", "zsh"]
    static let keywords: Set = ["if", "then", "elif", "else", "while", "until", "do", "!", "{", "-"]
    private static let arithmeticOperators: Set = ["-eq", "-ne", "-lt", "-le", "-gt", "-ge", "-v"]

    private var state = State.commandStart
    /// The placeholders in the current word, without those in its command substitutions.
    private var markers: [Int] = []
    private var previousWord = ""
    private var isInAssignment = false
    /// Whether the current word follows a `<` or `>`, so that it is no argument.
    private var isInRedirection = false
    /// Whether the current word is a placeholder that holds the script itself, as in `sh -c VALUE`.
    private var isWholeScript = false

    var isInArray: Bool { state == .array }
    var isInScript: Bool { !isInRedirection && (state == .script || state == .eval) }
    private var isInTest: Bool { [.test, .beforeOperand, .operand].contains(state) }

    var scriptAdvice: String {
        state == .eval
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
        let isAssignment = bytes.drop { $0.isWordCharacter }.starts(with: "=")
        isInAssignment = isAssignment && (state == .commandStart || previousWord == "eval")
        isInRedirection = isRedirection
        isWholeScript = bytes.elementsEqual([Placement.marker]) && (state == .beforeScript || previousWord == "eval")
        state = state(in: word, isAssignment: isAssignment)
        return []
    }

    /// - Parameter scriptSyntax: What takes effect if the word is evaluated a second time.
    mutating func placeMarker(at index: Int, scriptSyntax: [String]) -> Placement? {
        markers.append(index)
        return switch state {
        case _ where isInScript:
            .suspect(
                reason: "cannot protect a value that eval or sh -c reads a second time; " + scriptAdvice,
                forbidden: isWholeScript ? [] : scriptSyntax)
        case .operand, .letArguments: Self.arithmetic
        default: nil
        }
    }

    private func state(in word: String, isAssignment: Bool) -> State {
        switch state {
        case .eval, .letArguments, .array: return state
        case .beforeOperand: return .operand
        case .test, .operand: return word == "]]" ? .argument : .test
        case .beforeScript: return word.hasPrefix("-") ? .beforeScript : .script
        case .shellOptions where word.hasPrefix("-") || word == "pipefail":
            return word.contains("c") && !word.hasPrefix("--") ? .beforeScript : .shellOptions
        default: break
        }
        if word == "[[" { return .test }
        if Self.shells.contains(String(word.split(separator: "/").last ?? "")) { return .shellOptions }
        guard state == .commandStart else { return .argument }
        // A command may follow a key, as in YAML or a Procfile.
        if isAssignment || Self.keywords.contains(word) || (word.hasSuffix(":") && word != ":") { return .commandStart }
        return word == "eval" ? .eval : word == "let" ? .letArguments : .argument
    }
}
