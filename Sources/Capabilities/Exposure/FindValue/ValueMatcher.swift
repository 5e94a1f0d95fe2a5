internal import Crypto
internal import ValueScanning

/// Decides where a stored value holds a leaked one, in any of the forms in which people store and copy values.
struct ValueMatcher: Sendable {
    /// Ordered from the strongest match to the weakest.
    enum Kind: String, Codable, CaseIterable, Sendable {
        case equal
        /// The stored text is longer, such as a connection URL with the leaked password.
        case contains
        /// The leaked text is longer, such as a connection URL with the stored password.
        case withinInput = "within-input"
    }

    /// Completes "It finds ...".
    static let coverage = """
        the whole input as plain text, UTF-16 or Base64, and with the escapes of URLs, JSON, YAML, XML, properties \
        and shells, up to \(storedDepthMax) layers deep
        """

    /// The layers of encoding that are removed. Each further one multiplies the forms to compare.
    private static let storedDepthMax = 3
    private static let inputDepthMax = 2
    /// Shorter stored texts would be within the input by chance.
    private static let distinctiveByteCountMin = 8

    /// The input, and its decoded forms.
    private let forms: [SecretBytes]
    /// Also has the Base64 within the input.
    private let index: SubstringIndex

    /// - Returns: Nil if the input is only whitespace.
    init?(_ input: SecretBytes) {
        guard input.trimmed.count > 0 else { return nil }
        var decodings: [(text: SecretBytes, isWhole: Bool)] = []
        input.forEachDecoding(depth: Self.inputDepthMax) { form, isWhole in
            let text = form.trimmed
            guard text.count > 0, !decodings.contains(where: { $0.text.hasSameBytes(as: text) }) else { return }
            decodings.append((text, isWhole))
        }
        forms = decodings.filter(\.isWhole).map(\.text)
        index = SubstringIndex(decodings.map(\.text))
    }

    /// Returns the matching fields by their paths. An empty path stands for the whole value.
    func matches(in value: SecretBytes, isStringList: Bool = false) -> [(path: String, kind: Kind)] {
        let wholeKind = kind(of: ValueField(path: "", text: value))
        if wholeKind == .equal { return [("", .equal)] }
        let fieldMatches = ValueField.all(in: value, isStringList: isStringList).compactMap { field in
            field.isName || field.text === value ? nil : kind(of: field).map { (path: field.path, kind: $0) }
        }
        // The input may also span several fields, or be a member's name.
        return fieldMatches.isEmpty ? wholeKind.map { [("", $0)] } ?? [] : fieldMatches
    }

    private func kind(of field: ValueField) -> Kind? {
        var kinds: Set<Kind> = []
        field.text.forEachDecoding(depth: Self.storedDepthMax) { form, isWhole in
            let text = isWhole ? form.trimmed : form
            if isWhole, forms.contains(where: text.hasSameBytes) {
                kinds.insert(.equal)
            } else if kinds.contains(.contains) || forms.contains(where: text.contains) {
                kinds.insert(.contains)
            } else if isWhole, !field.isConnectionDetail, text.count >= Self.distinctiveByteCountMin,
                index.contains(text)
            {
                kinds.insert(.withinInput)
            }
        }
        return Kind.allCases.first(where: kinds.contains)
    }
}
