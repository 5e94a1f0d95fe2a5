internal import CommandLine
internal import Crypto
internal import JSON

/// Finds the JSON type of a YAML scalar.
extension YAMLValue.Scalar {
    static let standardTagPrefix = "tag:yaml.org,2002:"

    /// The name after `!!`.
    var standardTag: Substring? {
        tag.flatMap { $0.hasPrefix(Self.standardTagPrefix) ? $0.dropFirst(Self.standardTagPrefix.count) : nil }
    }

    /// The number or boolean that a tag asks for, or on which YAML 1.1 and 1.2 agree. Nil for text, and for what only
    /// some parsers convert or JSON cannot hold: `no`, `010`, `1_000`, `.inf`. That stays as it was written.
    var typedValue: JSONValue? {
        bytes.withUnsafeBytes { bytes in
            let text = bytes[...]
            switch standardTag {
            case "bool": return (Self.boolean(text) ?? Self.legacyBoolean(text)).map(JSONValue.bool)
            case "int", "float": return Self.number(self.bytes) ?? respelledNumber
            default: return tag == nil && isPlain ? implicitValue(of: text) : nil
            }
        }
    }

    private func implicitValue(of text: TextSlice) -> JSONValue? {
        if let boolean = Self.boolean(text) { return .bool(boolean) }
        guard text.characters.allSatisfy({ $0.isASCIIDigit || $0.isOne(of: "+-.eE") }) else { return nil }
        // YAML 1.1 takes an exponent only with a dot and a sign.
        if let exponent = text.position(of: "e") ?? text.position(of: "E") {
            let isSigned = text[(exponent + 1)...].characters.first?.isOne(of: "+-") == true
            guard isSigned, text.occurrences(of: ".") == 1 else { return nil }
        }
        return Self.number(bytes)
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
