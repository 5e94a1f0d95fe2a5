internal import Crypto
internal import Encodings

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

    /// Shorter texts would match by chance when they are decoded from Base64, or looked for within the input.
    private static let distinctiveByteCountMin = 8

    /// The input, and its decoded and encoded forms.
    private let forms: [SecretBytes]

    /// - Returns: Nil if the input is only whitespace.
    init?(_ input: SecretBytes) {
        let text = input.trimmed
        guard text.count > 0 else { return nil }
        var forms = [text] + [text.unescaped].compactMap { $0 }
        if let decoded = text.jsonUnescaped?.trimmed, decoded.count > 0 {
            forms += [decoded] + [decoded.unescaped].compactMap { $0 }
        }
        if case let converted = TextEncoding.ascii(input).trimmed, converted.count > 0, converted.count != text.count {
            forms.append(converted)
        }
        // Binary secrets and Kubernetes' Secrets are shown in Base64.
        text.withUnsafeBytes { bytes in
            guard bytes.count >= Self.distinctiveByteCountMin else { return }
            forms.append(SecretBytes(count: Base64.encodedCount(bytes.count)) { Base64.encode(bytes, into: $0) })
            guard let count = Base64.decodedCount(of: bytes) else { return }
            var isValid = false
            let decoded = SecretBytes(count: count) { isValid = Base64.decode(bytes, into: $0) }.trimmed
            if isValid, decoded.count >= Self.distinctiveByteCountMin { forms.append(decoded) }
        }
        self.forms = forms
    }

    /// Returns the matching fields by their paths. An empty path stands for the whole value.
    func matches(in value: SecretBytes, isStringList: Bool = false) -> [(path: String, kind: Kind)] {
        let wholeKind = kind(of: ValueField(path: "", text: value))
        if wholeKind == .equal { return [("", .equal)] }
        let fieldMatches = ValueField.all(in: value, isStringList: isStringList).compactMap { field in
            field.text === value ? nil : kind(of: field).map { (path: field.path, kind: $0) }
        }
        // The input may also span several fields, or be a member's name.
        return fieldMatches.isEmpty ? wholeKind.map { [("", $0)] } ?? [] : fieldMatches
    }

    private func kind(of field: ValueField) -> Kind? {
        let trimmed = field.text.trimmed
        let texts = [trimmed] + [trimmed.unescaped].compactMap { $0 }
        return Kind.allCases.first { kind in
            texts.contains { text in
                forms.contains { form in
                    switch kind {
                    case .equal: text.hasSameBytes(as: form)
                    case .contains: text.contains(form)
                    case .withinInput:
                        !field.isConnectionDetail && text.count >= Self.distinctiveByteCountMin && form.contains(text)
                    }
                }
            }
        }
    }
}
