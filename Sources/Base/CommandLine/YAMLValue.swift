package import Crypto

/// A value of a YAML document. Scalars stay text, and tags are not interpreted.
package enum YAMLValue: Sendable {
    package struct Scalar: Sendable {
        /// UTF-8, in memory that is wiped, since the file may hold secrets.
        package let bytes: SecretBytes
        package let style: Style
        /// The explicit tag, with `!!` expanded to `tag:yaml.org,2002:`.
        package let tag: String?
        package let line: Int
        package let hasAnchor: Bool
        package let trailer: Trailer?
        /// Whether it has a no-break space where a space would be syntax.
        package let hasMisplacedSpace: Bool
        /// Whether it is a key that `<<` has copied, whose line is therefore in another mapping.
        var isMerged = false

        /// Whether it is written without quotes, `|` or `>`.
        package var isPlain: Bool { style == .plain }
    }

    package enum Style: Sendable { case plain, quoted, block }

    /// What follows a plain scalar in its line.
    package enum Trailer: Sendable, Equatable {
        /// A `#` and one word of ASCII, which may be meant as a value.
        case commentOfOneWord(mixesLettersAndDigits: Bool)
        /// `,` or `}`.
        case endOfFlowEntry
    }

    /// Web pages and word processors put these in place of spaces. To YAML they are text.
    package static let noBreakSpaces = ["\u{A0}", "\u{2007}", "\u{202F}"]

    case scalar(Scalar)
    case sequence([YAMLValue])
    /// The pairs that `<<` merges, then the mapping's own, each in the document's order. No scalar key appears twice.
    case mapping([(key: YAMLValue, value: YAMLValue)])

    package var text: String? { if case .scalar(let scalar) = self { scalar.bytes.unwipedString } else { nil } }
    package var items: [YAMLValue]? { if case .sequence(let items) = self { items } else { nil } }
    package var pairs: [(key: YAMLValue, value: YAMLValue)]? {
        if case .mapping(let pairs) = self { pairs } else { nil }
    }

    /// A mapping's first key that does not come from `<<`.
    package var firstOwnKey: YAMLValue? {
        pairs?.first { if case .scalar(let key) = $0.key { !key.isMerged } else { true } }?.key
    }

    /// Whether the value is absent, `~` or `null`, and not in quotes (YAML 1.2.2, section 10.3.2).
    package var isNull: Bool {
        guard case .scalar(let scalar) = self, scalar.isPlain else { return false }
        return scalar.bytes.withUnsafeBytes { bytes in
            ["", "~", "null", "Null", "NULL"].contains { bytes.elementsEqual($0.utf8) }
        }
    }

    package subscript(key: String) -> YAMLValue? { pairs?.first { $0.key.text == key }?.value }
}
