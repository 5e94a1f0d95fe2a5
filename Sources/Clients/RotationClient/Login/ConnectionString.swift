package import Crypto
internal import Encodings
internal import ValueScanning

/// Recognizes the values that hold a login in a grammar that cannot rotate in place.
package enum ConnectionString {
    /// Whether the value is a URL of any scheme, or a connection string.
    package static func matches(_ value: SecretBytes) -> Bool {
        let text = value.trimmed
        return URLScheme.text(of: text) != nil || refusal(of: text) != nil
    }

    /// Names the grammar. Returns nil for a URL, and for a value that is not known to hold a login.
    package static func refusal(of text: SecretBytes) -> LoginRefusal? {
        let folded = text.lowercased
        func has(_ parts: String...) -> Bool { parts.contains { folded.contains(SecretBytes(utf8: $0)) } }
        let form: String
        if has("@tcp(", "@unix(") || URLScheme.text(of: text) == nil && isShortFormOfGo(folded) {
            form = "a connection string of Go's MySQL driver"
        } else if URLScheme.text(of: text) != nil {
            return nil
        } else if text.withUnsafeBytes({ $0.first?.isAny(of: "\"'") == true }), has("://") {
            return LoginRefusal(.form, "The URL is in quotes, which the application gets too. Store it without them.")
        } else if has("password=", "pwd="), has(";", ",") {
            form = "a connection string as .NET writes it"
        } else if has("password=", "password =") {
            form = "a connection string of key=value pairs"
        } else if has("://") || has("password") && has("\n", "{") {
            form = "a document or a list, and not one URL"
        } else {
            return nil
        }
        return LoginRefusal(.form, "The value is \(form).")
    }

    /// Matches all of `USER:PASSWORD@[NETWORK][(ADDRESS)]/DATABASE[?OPTIONS]`, since a password may have any one part.
    private static func isShortFormOfGo(_ text: SecretBytes) -> Bool {
        text.withUnsafeBytes { bytes in
            func isName(_ byte: UInt8) -> Bool { byte.isASCIIAlphanumeric || byte.isAny(of: "_.-") }
            guard bytes.drop(while: isName).first?.isAny(of: ":") == true, bytes.first.map(isName) == true,
                let at = bytes.lastIndex(where: { $0.isAny(of: "@") })
            else { return false }
            var rest = bytes[(at + 1)...]
            if let network = ["tcp4", "tcp6", "tcp", "unix"].first(where: { rest.starts(with: $0.utf8) }) {
                rest = rest.dropFirst(network.count)
            }
            let hasAddress = rest.first?.isAny(of: "(") == true
            if hasAddress {
                rest = rest.dropFirst().drop { isName($0) || $0.isAny(of: ":[]") }
                guard rest.popFirst()?.isAny(of: ")") == true else { return false }
            }
            guard rest.popFirst()?.isAny(of: "/") == true, hasAddress || rest.first.map(isName) == true else {
                return false
            }
            rest = rest.drop(while: isName)
            return rest.isEmpty || rest.first?.isAny(of: "?") == true && rest.contains { $0.isAny(of: "=") }
        }
    }
}

extension SecretBytes {
    var lowercased: SecretBytes {
        rewritten { input, output in
            for byte in input { output.append(byte.isUppercase ? byte | 0x20 : byte) }
        }
    }
}
