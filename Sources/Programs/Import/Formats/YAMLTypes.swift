internal import CommandLine
internal import Crypto
internal import JSON

/// Finds the JSON type of a YAML scalar.
extension YAMLValue.Scalar {
    enum ResolvedType {
        case text
        /// A number or boolean on which YAML 1.1 and 1.2 agree.
        case typed(JSONValue)
        /// Only some parsers read a number or boolean, or JSON cannot hold it: `no`, `010`, `1_000`, `.inf`.
        case ambiguous
    }

    static let standardTagPrefix = "tag:yaml.org,2002:"

    /// The name after `!!`.
    var standardTag: Substring? {
        tag.flatMap { $0.hasPrefix(Self.standardTagPrefix) ? $0.dropFirst(Self.standardTagPrefix.count) : nil }
    }

    var resolvedType: ResolvedType {
        bytes.withUnsafeBytes { bytes in
            let text = bytes[...]
            switch standardTag {
            case "bool":
                return (Self.boolean(text) ?? Self.legacyBoolean(text)).map { .typed(.bool($0)) } ?? .ambiguous
            case "int", "float":
                return (Self.number(self.bytes) ?? respelledNumber).map { .typed($0) } ?? .ambiguous
            default:
                return tag == nil && isPlain ? implicitType(of: text) : .text
            }
        }
    }

    private func implicitType(of text: TextSlice) -> ResolvedType {
        if let boolean = Self.boolean(text) { return .typed(.bool(boolean)) }
        if Self.legacyBoolean(text) != nil { return .ambiguous }
        let unsigned = text.dropFirst(text.begins(with: "-") || text.begins(with: "+") ? 1 : 0)
        if unsigned.isOne(of: ".inf", ".Inf", ".INF", ".nan", ".NaN", ".NAN") { return .ambiguous }
        if unsigned.begins(with: "0x") || unsigned.begins(with: "0o") {
            return unsigned.characters.dropFirst(2).allSatisfy { Character($0).isHexDigit } ? .ambiguous : .text
        }
        var cursor = TextCursor(unsigned)
        let mantissa = cursor.take(while: { $0.isASCIIDigit || $0.isOne(of: "._") })
        let dotCount = mantissa.occurrences(of: ".")
        // YAML 1.1 takes an exponent only with a dot and a sign.
        var isPortable = true
        if cursor.take("e") || cursor.take("E") {
            isPortable = (cursor.take("+") || cursor.take("-")) && dotCount == 1
            guard !cursor.take(while: \.isASCIIDigit).isEmpty else { return .text }
        }
        guard cursor.peek == nil, dotCount <= 1, mantissa.characters.contains(where: \.isASCIIDigit) else {
            return .text
        }
        guard isPortable, let number = Self.number(bytes) else { return .ambiguous }
        return .typed(number)
    }

    /// A tagged number in a spelling that JSON lacks. `010` is not converted: it is 8 in YAML 1.1, and 10 in 1.2.
    private var respelledNumber: JSONValue? {
        var text = bytes.unwipedString.filter { $0 != "_" }
        let sign = text.hasPrefix("-") ? "-" : ""
        if text.hasPrefix("-") || text.hasPrefix("+") { text.removeFirst() }
        if let radix = ["0x": 16, "0o": 8, "0b": 2][text.prefix(2)], let value = UInt64(text.dropFirst(2), radix: radix)
        {
            text = String(value)
        } else if text.hasPrefix(".") {
            text = "0" + text
        } else if text.hasSuffix(".") {
            text += "0"
        }
        return Self.number(SecretBytes(utf8: sign + text))
    }

    private static func number(_ text: SecretBytes) -> JSONValue? {
        (try? JSONSecrets.parse(text)).flatMap { $0.kind == .number ? $0 : nil }
    }

    private static func boolean(_ text: TextSlice) -> Bool? {
        text.isOne(of: "true", "True", "TRUE") ? true : text.isOne(of: "false", "False", "FALSE") ? false : nil
    }

    /// The booleans that only YAML 1.1 has.
    private static func legacyBoolean(_ text: TextSlice) -> Bool? {
        if text.isOne(of: "yes", "Yes", "YES", "on", "On", "ON") { return true }
        return text.isOne(of: "no", "No", "NO", "off", "Off", "OFF") ? false : nil
    }
}

extension Slice where Base == UnsafeRawBufferPointer {
    fileprivate func isOne(of words: String...) -> Bool { words.contains { elementsEqual($0.utf8) } }
}
