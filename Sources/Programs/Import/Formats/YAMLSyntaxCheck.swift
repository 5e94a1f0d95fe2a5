internal import CommandLine
internal import Crypto

/// Doubts unquoted values that YAML has read as syntax, such as the passwords `&4wO8I`, `#4wO8I` and `{ABS22CD}`.
///
/// All of these are valid YAML, so only forms that ordinary files lack are in doubt. A doubt gives only the line, since
/// a part of the password may have become a key.
struct YAMLSyntaxCheck {
    /// The scalar types of yaml.org/type.
    private static let knownTags: [Substring] = [
        "str", "int", "float", "bool", "null", "binary", "timestamp", "merge", "value",
    ]

    private var doubts: Doubts
    /// The lines in doubt, each of which aliases may repeat.
    private var lines: Set<Int> = []

    /// - Parameter fields: If set, only values below a key of one of these names are checked.
    static func check(_ document: YAMLValue, below fields: [String]?, doubts: inout Doubts) {
        var check = YAMLSyntaxCheck(doubts: doubts)
        check.visit(document, key: nil, below: fields)
        doubts = check.doubts
    }

    private init(doubts: Doubts) { self.doubts = doubts }

    private mutating func visit(_ value: YAMLValue, key: YAMLValue.Scalar?, below fields: [String]?) {
        switch value {
        case .scalar(let scalar):
            if fields == nil { check(scalar, key: key) }
        case .sequence(let items):
            // Lists in brackets are common, so only one word under the name of a credential is in doubt.
            if fields == nil, let key, items.count == 1, case .scalar(let item) = items[0], item.isPlain,
                item.line == key.line, Self.namesCredential(key)
            {
                doubtSyntax("text in [ ] as a list", line: key.line)
            }
            for item in items { visit(item, key: nil, below: fields) }
        case .mapping(let pairs):
            for pair in pairs {
                let key: YAMLValue.Scalar? = if case .scalar(let key) = pair.key { key } else { nil }
                if fields == nil, let key, key.hasMisplacedSpace {
                    doubt("a no-break space would be part of a key; replace it with a space", line: key.line)
                }
                visit(pair.value, key: key, below: fields?.contains(pair.key.text ?? "") == true ? nil : fields)
            }
        }
    }

    private mutating func check(_ scalar: YAMLValue.Scalar, key: YAMLValue.Scalar?) {
        if let tag = scalar.standardTag, !Self.knownTags.contains(tag) {
            doubtSyntax("a word that begins with !! as a tag", line: scalar.line)
        }
        guard scalar.isPlain else { return }
        if scalar.hasMisplacedSpace || scalar.bytes.withUnsafeBytes({ Self.hasNoBreakSpaceAsSeparator($0[...]) }) {
            doubt(
                "a no-break space would be part of the value; replace it with a space, or put the value in quotes",
                line: scalar.line)
        }
        guard scalar.bytes.count == 0 else { return }
        if scalar.hasAnchor { doubtSyntax("a word that begins with & as an anchor", line: scalar.line) }
        switch scalar.trailer {
        case .commentOfOneWord(let mixesLettersAndDigits)
        where mixesLettersAndDigits || key.map(Self.namesCredential) == true:
            doubtSyntax("a word that begins with # as a comment", line: scalar.line)
        case .endOfFlowEntry: doubtSyntax("text in { } as a key without a value", line: scalar.line)
        default: break
        }
    }

    private static func namesCredential(_ key: YAMLValue.Scalar) -> Bool { key.bytes.unwipedString.namesCredential }

    private static func hasNoBreakSpaceAsSeparator(_ text: TextSlice) -> Bool {
        YAMLValue.noBreakSpaces.contains {
            text.begins(with: $0) || text.ends(with: $0) || text.position(of: $0 + "#") != nil
        }
    }

    private mutating func doubtSyntax(_ reading: String, line: Int) {
        doubt("YAML reads \(reading); if it is the value, put it in quotes", line: line)
    }

    private mutating func doubt(_ cause: String, line: Int) {
        if lines.insert(line).inserted { doubts.add(cause, at: "line \(line)") }
    }
}
