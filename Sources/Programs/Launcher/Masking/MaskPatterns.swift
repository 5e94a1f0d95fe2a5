internal import Crypto
internal import JSON
internal import SecretReader
internal import ValueScanning

/// Chooses the texts that `--mask` hides for a value.
enum MaskPatterns {
    typealias Pattern = PatternMatcher.Pattern

    private static let byteCountMin = RunLimits.maskedByteCountMin

    /// Returns the value, its lines and the passwords in it, and the same for each member of a JSON value.
    static func patterns(for named: NamedValue) -> [Pattern] {
        var limits = JSONLimits()
        limits.values = max(named.value.count, 1)
        limits.numberBytes = max(named.value.count, 1)
        let text = named.value.trimmed
        let members = (try? JSONReader.readSecret(text.bytes, limits: limits)).map {
            scalars(in: $0, names: named.names, isCredential: named.isCredential)
        }
        return ([named] + (members ?? [])).filter { !$0.isPlainSetting }.flatMap(patterns(ofParts:))
    }

    /// Returns a warning that names the variables whose values are too short to mask.
    static func warning(for values: [String: NamedValue]) -> String? {
        let short = values.filter { (1..<byteCountMin).contains($1.value.trimmed.count) && !$1.isPlainSetting }
        guard !short.isEmpty else { return nil }
        return "values of fewer than \(byteCountMin) bytes are not masked: "
            + short.keys.sorted().joined(separator: ", ")
    }

    private static func patterns(ofParts named: NamedValue) -> [Pattern] {
        // Shells and most programs drop surrounding white space before they print a value.
        let text = named.value.trimmed
        let lines = text.split(whereSeparator: \.isLineBreak).map(\.trimmed).filter { $0.count < text.count }
        var patterns = ([text] + lines).flatMap { forms(of: $0, isCredential: named.isCredential) }
        patterns += EmbeddedPasswords.find(in: text).flatMap { forms(of: $0, isCredential: true) }
        if text.contains(byte: UInt8(ascii: "\\")) {
            // A PEM key is often stored on one line, with `\n` as two characters.
            patterns += text.canonicalForm().split(whereSeparator: \.isLineBreak)
                .filter { $0.count > PatternMatcher.wordByteCountMax }.map { Pattern(text: $0) }
        }
        return patterns
    }

    private static func forms(of text: SecretBytes, isCredential: Bool) -> [Pattern] {
        guard text.count >= byteCountMin else { return [] }
        var variants = [text.canonicalForm()]
        if text.contains(byte: UInt8(ascii: ";")) { variants.append(text.canonicalForm(decodingEntities: false)) }
        // The canonical form lacks a quote or backslash at either end, and masking half of `\"` would break JSON.
        if text.withUnsafeBytes({ $0[0].isAny(of: "\"\\") || $0[$0.count - 1].isAny(of: "\"\\") }) {
            variants.append(
                JSONValue.secret(text).serialized.withUnsafeBytes { SecretBytes($0.dropFirst().dropLast()) })
        }
        // The shortest credentials are still found if their canonical form has lost a quote.
        let variantByteCountMin = isCredential ? byteCountMin - 1 : byteCountMin
        variants.removeAll { $0.count < variantByteCountMin || $0.hasSameBytes(as: text) }
        return ([text] + variants).filter { !PlainSettings.isConstant($0) }.map { form in
            let isShort = max(form.count, text.count) <= PatternMatcher.wordByteCountMax
            return Pattern(text: form, isWholeWord: isShort && !isCredential || form.count < byteCountMin)
        }
    }

    private static func scalars(in json: JSONValue, names: [String], isCredential: Bool) -> [NamedValue] {
        switch json {
        case .secret, .number:
            return [NamedValue(json.memberText, names: names, isCredential: isCredential)]
        case .object(let members):
            // If no member's name marks the credential, any member may hold it.
            let isInherited = isCredential && !members.contains { PlainSettings.isCredential($0.name) }
            return members.flatMap {
                scalars(
                    in: $0.value, names: [$0.name], isCredential: isInherited || PlainSettings.isCredential($0.name))
            }
        default:
            return json.children.flatMap { scalars(in: $0.value, names: names, isCredential: isCredential) }
        }
    }
}
