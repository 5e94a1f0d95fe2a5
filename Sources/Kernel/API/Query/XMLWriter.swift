package import Crypto
internal import NIOCore

/// Writes XML for AWS Query protocol responses: elements and text, with no attributes except a namespace.
package struct XMLWriter {
    private var text = ""
    /// The secrets, each with the UTF-8 offset in `text` at which it belongs. A string could not be wiped.
    private var secrets: [(offset: Int, value: SecretBytes)] = []

    package mutating func element(_ name: String, _ value: String) {
        element(name) { $0.text += Self.escaped(value) }
    }

    package mutating func element(_ name: String, namespace: String? = nil, _ content: (inout XMLWriter) -> Void) {
        text += "<\(name)" + (namespace.map { " xmlns=\"\($0)\"" } ?? "") + ">"
        content(&self)
        text += "</\(name)>"
    }

    /// Writes a secret, which is copied only into the finished buffer.
    ///
    /// - Parameter secret: Base64 text, which needs no escaping.
    package mutating func element(_ name: String, base64Text secret: SecretBytes) {
        element(name) { xml in
            let offset = xml.text.utf8.count
            xml.secrets.append((offset, secret))
        }
    }

    mutating func append(_ other: XMLWriter) {
        let start = text.utf8.count
        secrets += other.secrets.map { (start + $0.offset, $0.value) }
        text += other.text
    }

    /// Returns the document, which its last user wipes.
    func finish() -> ByteBuffer {
        guard !secrets.isEmpty else { return ByteBuffer(string: text) }
        let bytes = Array(text.utf8)
        // The buffer has its final size, since growing would leave a copy behind.
        var buffer = ByteBufferAllocator().buffer(capacity: secrets.reduce(bytes.count) { $0 + $1.value.count })
        var start = 0
        for (offset, secret) in secrets {
            buffer.writeBytes(bytes[start..<offset])
            secret.withUnsafeBytes { _ = buffer.writeBytes($0) }
            start = offset
        }
        buffer.writeBytes(bytes[start...])
        return buffer
    }

    /// Escapes markup in user-supplied text. Characters that XML cannot represent (XML 1.0, section 2.2) are replaced,
    /// because clients could not parse the response otherwise.
    private static func escaped(_ value: String) -> String {
        // 0xEF is the first UTF-8 byte of U+FFFE and U+FFFF.
        let isPlain = value.utf8.allSatisfy {
            $0 >= 0x20 && $0 != 0x22 && $0 != 0x26 && $0 != 0x3C && $0 != 0x3E && $0 != 0xEF
        }
        if isPlain { return value }
        var result = ""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case ">": result += "&gt;"
            case "\"": result += "&quot;"
            // Parsers would read an unescaped carriage return as a line feed.
            case "\r": result += "&#xD;"
            case "\t", "\n": result.unicodeScalars.append(scalar)
            case "\0"..<" ", "\u{FFFE}", "\u{FFFF}": result += "\u{FFFD}"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
