/// The place in a shell script of a placeholder without `|shell`, where the shell reads the value's own characters.
struct ShellPlace {
    let text: Placement.Outline
    let index: Int
    /// The placeholder's last filter.
    let filter: TemplateFilter?
    let isInAssignment: Bool

    private var before: Placement.Outline { text[..<index] }
    private var after: Placement.Outline { text[(index + 1)...] }

    /// - Returns: Nil if the value is a line of the script, and so meant as commands.
    func placement(in context: ShellScanner.Context) -> Placement? {
        let outside = "add |shell, and put the placeholder outside the quotes"
        switch context {
        case .commands where isWholeLine: return nil
        case .commands, .expansion(isQuoted: false, takesWord: true):
            if filter == .json || filter == .yaml {
                return Self.placement("use |shell instead", ShellSyntax.expansions)
            }
            let closer = if case .commands = context { [String]() } else { ["}", Placement.start + "~"] }
            return Self.placement(filter == nil ? "add |shell" : "use |shell instead", unquoted + closer)
        case .singleQuotes: return Self.placement(outside, ["'"])
        case .dollarQuotes: return Self.placement(outside, ["'", "\\"])
        case .doubleQuotes where filter == .jsonUnquoted:
            // A shell undoes JSON's escapes of a quote and a backslash.
            return Self.placement("use |shell instead, outside the quotes", ShellSyntax.expansions + joinedWithText)
        case .doubleQuotes: return Self.placement(outside, inExpandedText + ["\""])
        case .hereDocument:
            return Self.placement(
                "assign A={{secret:NAME|shell}} above the here-document, and write ${A}", inExpandedText)
        case .expansion, .arithmetic:
            let isWord = context == .expansion(isQuoted: true, takesWord: true)
            return Self.placement(
                "assign A={{secret:NAME|shell}} first, and write ${A}",
                (isWord ? inExpandedText + ["\""] : unquoted) + ["}"])
        }
    }

    /// Whether only closing quotes stand between the placeholder and a CR.
    var endsLineWithCRLF: Bool { after.drop { $0.isOne(of: "\"'") }.starts(with: "\r\n".utf8) }

    static func placement(_ advice: String, _ forbidden: [String]) -> Placement {
        .unescaped(in: "the shell command", advice: advice, forbidden: forbidden)
    }

    private var isWholeLine: Bool {
        let start = before.lastIndex { !$0.isBlank }.map { text[...$0] } ?? []
        return start.last?.isOne(of: "\n") != false && start.dropLast().last?.isOne(of: "\\") != true
            && after.first { !$0.isBlank }?.isOne(of: "\r\n") != false
    }

    private var inExpandedText: [String] { ShellSyntax.inHereDocument + joinedWithText + finalBackslash }

    private var finalBackslash: [String] {
        after.first?.isOne(of: "\"\\$`\n") == true || after.first == Placement.marker ? ["\\" + Placement.end] : []
    }

    private var unquoted: [String] {
        var forbidden = ShellSyntax.unquoted + ["'"] + joinedWithText
        if after.first?.isOne(of: "\"'") == true { forbidden.append("$" + Placement.end) }
        let startsWord = before.last?.endsShellWord != false
        if startsWord || before.last?.isOne(of: "=:") == true {
            forbidden += ["~" + Placement.end, "~/", "~+", "~-", "~root"].map { Placement.start + $0 }
        }
        if startsWord { forbidden += ["#", "*", "?" + Placement.end].map { Placement.start + $0 } }
        // An empty value would leave no argument.
        if startsWord, after.first?.endsShellWord != false { forbidden.append(Placement.start + Placement.end) }
        return forbidden + [":~/", ":~" + Placement.end] + (isInAssignment ? [] : ShellSyntax.braceExpansions)
    }

    /// The starts and ends of a value that form an expansion or an escape together with the template's text.
    private var joinedWithText: [String] {
        var forbidden: [String] = []
        if let next = after.first, next == Placement.marker || next.isWordCharacter || next.isOne(of: "{[(@*#?-$!") {
            forbidden.append("$" + Placement.end)
        }
        if before.last?.isOne(of: "\\") == true { forbidden += ["\\", "$", "\n"].map { Placement.start + $0 } }
        guard let dollar = before.lastIndex(where: { !$0.isWordCharacter }), text[dollar] == "$",
            text[..<dollar].last?.isOne(of: "\\$") != true
        else { return forbidden }
        let name = before[(dollar + 1)...]
        guard name.first?.isOne(of: "0123456789") != true else { return forbidden }
        let starts = (UInt8(0)..<128).filter { $0.isWordCharacter || (name.isEmpty && $0.isOne(of: "{[(@*#?-$!")) }
        return forbidden + starts.map { "\(Placement.start)\(Unicode.Scalar($0))" }
    }
}
