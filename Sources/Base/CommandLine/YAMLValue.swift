/// A value of a YAML document. Scalars stay text, and tags are not interpreted.
package enum YAMLValue: Sendable {
    /// `isPlain`: written without quotes, `|` or `>`.
    case scalar(String, isPlain: Bool)
    case sequence([YAMLValue])
    /// In the document's order. No scalar key appears twice.
    case mapping([(key: YAMLValue, value: YAMLValue)])

    package var text: String? { if case .scalar(let text, _) = self { text } else { nil } }
    package var items: [YAMLValue]? { if case .sequence(let items) = self { items } else { nil } }
    package var pairs: [(key: YAMLValue, value: YAMLValue)]? {
        if case .mapping(let pairs) = self { pairs } else { nil }
    }

    /// Whether the value is absent, `~` or `null`, and not in quotes (YAML 1.2.2, section 10.3.2).
    package var isNull: Bool {
        guard case .scalar(let text, isPlain: true) = self else { return false }
        return ["", "~", "null", "Null", "NULL"].contains(text)
    }

    package subscript(key: String) -> YAMLValue? { pairs?.first { $0.key.text == key }?.value }
}
