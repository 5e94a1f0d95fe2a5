package import Crypto

/// A value of a YAML document. Scalars stay text, and tags are not interpreted.
package enum YAMLValue: Sendable {
    package struct Scalar: Sendable {
        /// UTF-8, in memory that is wiped, since the file may hold secrets.
        package let bytes: SecretBytes
        /// Whether it is written without quotes, `|` or `>`.
        package let isPlain: Bool
        /// The explicit tag, with `!!` expanded to `tag:yaml.org,2002:`.
        package let tag: String?
        package let line: Int
    }

    case scalar(Scalar)
    case sequence([YAMLValue])
    /// In the document's order. No scalar key appears twice.
    case mapping([(key: YAMLValue, value: YAMLValue)])

    package var text: String? { if case .scalar(let scalar) = self { scalar.bytes.unwipedString } else { nil } }
    package var items: [YAMLValue]? { if case .sequence(let items) = self { items } else { nil } }
    package var pairs: [(key: YAMLValue, value: YAMLValue)]? {
        if case .mapping(let pairs) = self { pairs } else { nil }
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
