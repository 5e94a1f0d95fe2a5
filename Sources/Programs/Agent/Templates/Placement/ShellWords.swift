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

    static let substitutions = ["$(", "`"]
    static let arithmetic = Placement.suspect(
        reason: "cannot protect a value that a shell evaluates as arithmetic", forbidden: substitutions)
    static let scriptAdvice = #"assign it to a variable, or pass it as "$1": sh -c 'app "$1"' sh {{secret:NAME|shell}}"#

    static let shells: Set = ["sh", "ash", "bash", "dash", "ksh", "zsh"]
    private static let keywords: Set = ["if", "then", "elif", "else", "while", "until", "do", "!", "{", "-"]
    private static let arithmeticOperators: Set = ["-eq", "-ne", "-lt", "-le", "-gt", "-ge", "-v"]

    private var state = State.commandStart
    /// The placeholders in the current word, without those in its command substitutions.
    private var markers: [Int] = []

    var isInArray: Bool { state == .array }
    var isInScript: Bool { state == .script || state == .eval }
    private var isInTest: Bool { [.test, .beforeOperand, .operand].contains(state) }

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
    mutating func startWord(_ bytes: Placement.Outline) -> [Int] {
        let word = String(decoding: bytes, as: UTF8.self)
        defer { markers = [] }
        if isInTest, Self.arithmeticOperators.contains(word) {
            state = .beforeOperand
            return markers
        }
        state = state(in: word, isAssignment: bytes.drop { $0.isWordCharacter }.starts(with: "="))
        return []
    }

    mutating func placeMarker(at index: Int) -> Placement? {
        markers.append(index)
        return switch state {
        case .script, .eval:
            .suspect(reason: "cannot protect a value that eval or sh -c reads a second time; " + Self.scriptAdvice)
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
