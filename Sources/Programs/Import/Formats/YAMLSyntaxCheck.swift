internal import CommandLine
internal import Crypto

/// Warns of unquoted values that YAML has read as syntax, such as the passwords `&4wO8I`, `#4wO8I` and `{ABS22CD}`.
///
/// All of these are valid YAML and may be intended, so none is refused. Warnings give only the line, since a part of
/// the password may have become a key.
struct YAMLSyntaxCheck {
    /// The scalar types of yaml.org/type.
    private static let knownTags: [Substring] = [
        "str", "int", "float", "bool", "null", "binary", "timestamp", "merge", "value",
    ]
    private static let credentialSuffixes = [
        "password", "passwd", "passphrase", "pass", "pwd", "secret", "token", "key",
    ]

    private let warnings: ImportWarnings
    /// The anchored scalars in file order. An alias shares the bytes of its anchor, which therefore identify it.
    private var anchored: [YAMLValue.Scalar] = []
    private var useCounts: [ObjectIdentifier: Int] = [:]

    /// - Parameter fields: If set, only values below a key of one of these names are checked.
    static func check(_ document: YAMLValue, below fields: [String]?, warnings: ImportWarnings) {
        var check = YAMLSyntaxCheck(warnings: warnings)
        check.visit(document, below: fields)
        for scalar in check.anchored
        where scalar.bytes.count == 0 || check.useCounts[ObjectIdentifier(scalar.bytes)] == 1 {
            check.warn("a word that begins with & as an anchor", line: scalar.line)
        }
    }

    private init(warnings: ImportWarnings) { self.warnings = warnings }

    private mutating func visit(_ value: YAMLValue, below fields: [String]?) {
        switch value {
        case .scalar(let scalar):
            if scalar.hasAnchor {
                useCounts[ObjectIdentifier(scalar.bytes), default: 0] += 1
                if fields == nil, useCounts[ObjectIdentifier(scalar.bytes)] == 1 { anchored.append(scalar) }
            }
            if fields == nil { check(scalar) }
        case .sequence(let items):
            for item in items { visit(item, below: fields) }
        case .mapping(let pairs):
            for (key, value) in pairs {
                if fields == nil { checkList(value, key: key) }
                if fields == nil, case .scalar(let key) = key, key.hasMisplacedSpace {
                    warnings.add(
                        "a no-break space is stored as part of a key; replace it with a space", at: "line \(key.line)")
                }
                visit(value, below: fields?.contains(key.text ?? "") == true ? nil : fields)
            }
        }
    }

    private func check(_ scalar: YAMLValue.Scalar) {
        let isEmpty = scalar.bytes.count == 0
        if let tag = scalar.standardTag, !Self.knownTags.contains(tag) {
            warn("a word that begins with !! as a tag", line: scalar.line)
        }
        if scalar.style == .block, isEmpty { warn("| or > as the start of an empty block", line: scalar.line) }
        guard scalar.isPlain else { return }
        switch scalar.trailer {
        case .comment(let isSpaced) where isEmpty || !isSpaced: warn("# as the start of a comment", line: scalar.line)
        case .endOfFlowEntry where isEmpty: warn("text in { } as a key without a value", line: scalar.line)
        default: break
        }
        if scalar.hasMisplacedSpace || scalar.bytes.withUnsafeBytes({ Self.hasNoBreakSpaceAsSeparator($0[...]) }) {
            warnings.add(
                "a no-break space is stored as part of the value; replace it with a space, or put the value in quotes",
                at: "line \(scalar.line)")
        }
    }

    /// Lists in brackets are common, so this warns only if the key names a single credential.
    private func checkList(_ value: YAMLValue, key: YAMLValue) {
        guard case .scalar(let first)? = value.items?.first, case .scalar(let key) = key, first.isPlain,
            first.line == key.line
        else { return }
        let name = key.bytes.unwipedString.lowercased()
        guard Self.credentialSuffixes.contains(where: { name.hasSuffix($0) }) else { return }
        warn("text in [ ] as a list", line: key.line)
    }

    private static func hasNoBreakSpaceAsSeparator(_ text: TextSlice) -> Bool {
        YAMLValue.noBreakSpaces.contains {
            text.begins(with: $0) || text.ends(with: $0) || text.position(of: $0 + "#") != nil
        }
    }

    private func warn(_ reading: String, line: Int) {
        warnings.add("YAML reads \(reading); if it belongs to the value, put the value in quotes", at: "line \(line)")
    }
}
