internal import NIOCore

/// Writes XML for AWS Query protocol responses: elements and text, with no attributes except a namespace.
package struct XMLWriter {
    private var text = ""

    package mutating func element(_ name: String, _ value: String) {
        element(name) { $0.text += Self.escaped(value) }
    }

    package mutating func element(_ name: String, namespace: String? = nil, _ content: (inout XMLWriter) -> Void) {
        text += "<\(name)" + (namespace.map { " xmlns=\"\($0)\"" } ?? "") + ">"
        content(&self)
        text += "</\(name)>"
    }

    mutating func append(_ other: XMLWriter) { text += other.text }

    consuming func finish() -> ByteBuffer { ByteBuffer(string: text) }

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
