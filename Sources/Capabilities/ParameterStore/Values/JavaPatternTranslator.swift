/// Translates a `java.util.regex` pattern for PCRE2. Syntax that both interpret alike is left unchanged, and PCRE2
/// detects the syntax errors.
struct JavaPatternTranslator {
    /// Java's names for the POSIX classes. In PCRE2 they are lower case and valid only inside a character class.
    private static let posixClasses: Set = [
        "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank", "Cntrl", "XDigit",
        "Space",
    ]
    /// Properties that PCRE2 knows by another name.
    private static let propertyAliases = [
        "Letter": "L", "Digit": "Nd", "Punctuation": "P", "Control": "Cc", "javaLowerCase": "Lowercase",
        "javaUpperCase": "Uppercase",
        "javaLetter": "L", "javaDigit": "Nd",
    ]
    /// Unicode blocks, which PCRE2 does not support. Keyed by name in lower case, without separators.
    private static let unicodeBlocks: [String: ClosedRange<UInt32>] = [
        "basiclatin": 0...0x7F, "latin1supplement": 0x80...0xFF, "latinextendeda": 0x100...0x17F,
        "latinextendedb": 0x180...0x24F,
        "greek": 0x370...0x3FF, "cyrillic": 0x400...0x4FF, "hebrew": 0x590...0x5FF, "arabic": 0x600...0x6FF,
        "hiragana": 0x3040...0x309F,
        "katakana": 0x30A0...0x30FF, "cjkunifiedideographs": 0x4E00...0x9FFF,
    ]
    /// PCRE2 copies a group once for each repetition. Above this count, the group is called as a subroutine instead.
    private static let copiesMax = 32
    /// Maximum number of alternatives that a variable-length lookbehind is expanded to.
    private static let alternativesMax = 64

    private var rest: Substring.UnicodeScalarView
    /// A stack with the whole pattern and each open group. Items are characters, classes, groups, quantifiers and `|`.
    private var groupStack: [(opening: String, items: [String])] = [("", [])]
    private var usesUnicodeClasses = false
    private var subroutineCount = 0
    /// A subroutine adds a capture group, which would change the numbers that backreferences use.
    private let hasBackreference: Bool

    init(_ text: String) {
        rest = text[...].unicodeScalars
        hasBackreference = zip(text, text.dropFirst()).contains { $0 == "\\" && ("1"..."9").contains($1) }
    }

    mutating func translate() -> String? {
        while let next = rest.first {
            if take("(*") { return nil }
            if take("(") {
                let opening = groupOpening()
                if opening.hasSuffix(")") { append(opening) } else { groupStack.append((opening, [])) }
            } else if next == ")", groupStack.count > 1 {
                rest.removeFirst()
                closeGroup()
            } else if next == "[" {
                guard let item = characterClass() else { return nil }
                append(item)
            } else if next == "\\" {
                guard let escape = escape(isInClass: false) else { return nil }
                append(escape.text)
            } else {
                append(takeQuantifier()?.text ?? String(rest.removeFirst()))
            }
        }
        return (usesUnicodeClasses ? "(*UCP)" : "") + groupStack.map { $0.opening + $0.items.joined() }.joined()
    }

    private mutating func append(_ item: String) { groupStack[groupStack.count - 1].items.append(item) }

    private mutating func take(_ word: String) -> Bool {
        guard rest.starts(with: word.unicodeScalars) else { return false }
        rest = rest.dropFirst(word.unicodeScalars.count)
        return true
    }

    private mutating func takeQuantifier() -> (text: String, range: ClosedRange<Int>)? {
        guard rest.first == "{", let end = rest.prefix(16).firstIndex(of: "}"),
            let range = Self.repetitionRange(String(rest[...end]))
        else { return nil }
        defer { rest = rest[end...].dropFirst() }
        return (String(rest[...end]), range)
    }

    /// Parses a bounded quantifier: `{2}`, `{2,5}` or `?`.
    private static func repetitionRange(_ text: String) -> ClosedRange<Int>? {
        if text == "?" { return 0...1 }
        let numbers = text.dropFirst().dropLast().split(separator: ",", omittingEmptySubsequences: false).map {
            UInt16($0).map(Int.init)
        }
        guard text.hasPrefix("{"), numbers.count <= 2, let low = numbers[0], let high = numbers[numbers.count - 1],
            low <= high
        else { return nil }
        return low...high
    }

    // MARK: Groups

    /// Consumes the group prefix that follows `(`. Inline flags without a group, such as `(?i)`, are returned with
    /// their closing parenthesis.
    private mutating func groupOpening() -> String {
        if let kind = ["?<=", "?<!", "?=", "?!", "?>"].first(where: { take($0) }) { return "(" + kind }
        let flags = rest.dropFirst().prefix { "idmsuxU-".unicodeScalars.contains($0) }
        guard rest.first == "?", let end = rest[flags.endIndex...].first, end == ")" || end == ":" else { return "(" }
        rest = rest[flags.endIndex...].dropFirst()
        // Drop the flags that differ: in PCRE2, `U` would make quantifiers lazy, and case folding is always
        // Unicode-aware.
        if flags.prefix(while: { $0 != "-" }).contains("U") { usesUnicodeClasses = true }
        return "(?\(String(flags).filter { !"duU".contains($0) })\(end)"
    }

    private mutating func closeGroup() {
        let (opening, items) = groupStack.removeLast()
        let isLookbehind = opening == "(?<=" || opening == "(?<!"
        let group = opening + (isLookbehind ? Self.expandToFixedLengths(items) ?? items.joined() : items.joined()) + ")"
        guard let quantifier = takeQuantifier() else { return append(group) }
        guard quantifier.range.upperBound > Self.copiesMax, !hasBackreference else {
            append(group)
            return append(quantifier.text)
        }
        subroutineCount += 1
        append("(?<conclave\(subroutineCount)>\(group)){0}(?&conclave\(subroutineCount))")
        append(quantifier.text)
    }

    /// PCRE2 needs a fixed length for each alternative of a lookbehind, so `a{1,3}` becomes `a{1}|a{2}|a{3}`.
    private static func expandToFixedLengths(_ items: [String]) -> String? {
        var alternatives: [String] = []
        for branch in items.split(separator: "|", omittingEmptySubsequences: false) {
            var variants = [""]
            for item in branch {
                let range = repetitionRange(item)
                guard variants.count * (range?.count ?? 1) + alternatives.count <= alternativesMax else { return nil }
                variants = variants.flatMap { start in range?.map { "\(start){\($0)}" } ?? [start + item] }
            }
            alternatives += variants
        }
        return alternatives.joined(separator: "|")
    }

    // MARK: Classes and escapes

    private mutating func characterClass() -> String? {
        // A `]` at the start of a class is a literal.
        var text = ["[^]", "[]", "[^", "["].first { take($0) } ?? ""
        while let next = rest.first {
            if take("[") || take("&&") { return nil }
            guard next == "\\" else {
                text.unicodeScalars.append(rest.removeFirst())
                if next == "]" { break }
                continue
            }
            guard let escape = escape(isInClass: true) else { return nil }
            // A hyphen after a predefined class is a literal in Java but an error in PCRE2, so escape it.
            text += escape.text + (escape.isSet && take("-") ? "\\-" : "")
        }
        return text
    }

    private mutating func escape(isInClass: Bool) -> (text: String, isSet: Bool)? {
        if take("\\Q") {
            var text = "\\Q"
            while !take("\\E"), let quoted = rest.popFirst() { text.unicodeScalars.append(quoted) }
            return (text + "\\E", false)
        }
        if rest.starts(with: "\\u".unicodeScalars) {
            guard var codePoint = takeCodeUnit() else { return nil }
            if (0xD800..<0xDC00).contains(codePoint), let low = takeCodeUnit() {
                codePoint = 0x10000 + ((codePoint & 0x3FF) << 10) + (low & 0x3FF)
            }
            return ("\\x{\(String(codePoint, radix: 16))}", false)
        }
        if take("\\0") {
            let digits = rest.prefix(rest.first.map { $0 <= "3" } == true ? 3 : 2).prefix { ("0"..."7").contains($0) }
            rest = rest[digits.endIndex...]
            return digits.isEmpty ? nil : ("\\o{\(String(digits))}", false)
        }
        for (start, isNegated) in [("\\p{", false), ("\\P{", true)] where take(start) {
            let name = rest.prefix { $0 != "}" }
            rest = rest[name.endIndex...]
            return take("}") ? (Self.property(String(name), isNegated: isNegated, isInClass: isInClass), true) : nil
        }
        let letter = rest.dropFirst().first
        // The form `\pL` has a one-letter property name.
        let text = String(rest.prefix(letter == "p" || letter == "P" ? 3 : 2))
        rest = rest.dropFirst(text.unicodeScalars.count)
        return (text, letter.map("dDhHpPsSvVwW".unicodeScalars.contains) ?? false)
    }

    private mutating func takeCodeUnit() -> UInt32? {
        let digits = rest.dropFirst(2).prefix(4)
        guard rest.starts(with: "\\u".unicodeScalars), digits.count(where: \.properties.isASCIIHexDigit) == 4 else {
            return nil
        }
        rest = rest.dropFirst(6)
        return UInt32(String(digits), radix: 16)
    }

    private static func property(_ name: String, isNegated: Bool, isInClass: Bool) -> String {
        func inClass(_ text: String) -> String { isInClass ? text : "[\(text)]" }
        func range(_ low: UInt32, _ high: UInt32) -> String {
            "\\x{\(String(low, radix: 16))}-\\x{\(String(high, radix: 16))}"
        }
        let baseName = name.hasPrefix("Is") ? String(name.dropFirst(2)) : name
        if posixClasses.contains(name) { return inClass("[:\(isNegated ? "^" : "")\(name.lowercased()):]") }
        if name.hasPrefix("In"),
            let block = unicodeBlocks[name.dropFirst(2).lowercased().filter { $0.isLetter || $0.isNumber }]
        {
            guard isNegated else { return inClass(range(block.lowerBound, block.upperBound)) }
            return inClass(
                (block.lowerBound > 0 ? range(0, block.lowerBound - 1) : "") + range(block.upperBound + 1, 0x10FFFF))
        }
        return "\\\(isNegated ? "P" : "p"){\(propertyAliases[baseName] ?? baseName)}"
    }
}
