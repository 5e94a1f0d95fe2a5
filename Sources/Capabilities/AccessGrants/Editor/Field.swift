internal import Crypto
internal import Encodings

/// A key of the file with its value, for exports and plans.
package struct Field {
    package let key: String
    /// The value as YAML. Only a certificate has several lines.
    package let yaml: String

    package init?(_ key: String, _ text: String?) {
        guard let text else { return nil }
        self.key = key
        yaml = Self.scalar(text)
    }

    package init?(_ key: String, list: [String]) {
        guard !list.isEmpty else { return nil }
        self.key = key
        yaml = list.count == 1 ? Self.scalar(list[0]) : "[\(list.map(Self.scalar).joined(separator: ", "))]"
    }

    package init?(_ key: String, flag: Bool?, default defaultValue: Bool = false) {
        guard let flag, flag != defaultValue else { return nil }
        self.key = key
        yaml = "\(flag)"
    }

    package init?(certificates: String?) {
        guard let certificates else { return nil }
        key = "ca"
        yaml = "|" + certificates.split(whereSeparator: \.isNewline).map { "\n  \($0)" }.joined()
    }

    /// The value in one line.
    package var summary: String {
        key == "ca" ? "certificates \(SHA256.hash(yaml.utf8.span.bytes).hex.prefix(12))" : yaml
    }

    package var lines: [String] { "\(key): \(yaml)".split(separator: "\n").map(String.init) }

    package static func differences(from old: [Field], to new: [Field]) -> [String] {
        var seen: Set<String> = []
        return (old + new).map(\.key).filter { seen.insert($0).inserted }.compactMap { key in
            let before = old.first { $0.key == key }
            let after = new.first { $0.key == key }
            guard before?.yaml != after?.yaml else { return nil }
            return "\(key): \(before?.summary ?? "(none)") -> \(after?.summary ?? "(none)")"
        }
    }

    /// Quotes all but simple words, and escapes invisible characters.
    private static func scalar(_ text: String) -> String {
        func isAlphanumeric(_ character: Character) -> Bool {
            character.isASCII && (character.isLetter || character.isNumber)
        }
        if text.first.map(isAlphanumeric) == true, text.last != ":",
            text.allSatisfy({ isAlphanumeric($0) || "-_./*@:+=".contains($0) }),
            !["null", "true", "false", "yes", "no", "on", "off"].contains(text.lowercased())
        {
            return text
        }
        let escaped = text.unicodeScalars.map { scalar -> String in
            if scalar == "\"" || scalar == "\\" { return "\\\(scalar)" }
            if (0x20...0x7E).contains(scalar.value) || scalar.properties.isAlphabetic { return String(scalar) }
            let digits = String(scalar.value, radix: 16)
            return "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
        }
        return "\"\(escaped.joined())\""
    }
}
