package import Crypto

/// Finds the members of a JSON object in its text, so that an edit can keep every other byte.
package struct JSONLayout {
    /// Where one member or element is in the text.
    package struct Child {
        /// The white space before it.
        package let indent: Range<Int>
        /// The colon after a member's name, with its white space.
        package let separator: Range<Int>
        package let value: Range<Int>
    }

    private let text: SecretBytes

    /// - Parameter text: A JSON object that ``JSONReader`` has accepted, with or without a byte order mark.
    package init(_ text: SecretBytes) { self.text = text }

    /// A byte order mark and white space may come before the object.
    package var rootStart: Int { text.withUnsafeBytes { $0.firstIndex(of: UInt8(ascii: "{")) ?? 0 } }

    /// Splits the object or array that begins at `start`.
    package func children(at start: Int) -> [Child] {
        text.withUnsafeBytes { bytes in
            func trimmed(_ range: Range<Int>) -> Range<Int> {
                let indices = range.lazy.filter { !" \t\r\n".utf8.contains(bytes[$0]) }
                return indices.first.map { $0..<(indices.last ?? $0) + 1 } ?? range.upperBound..<range.upperBound
            }
            var children: [Child] = []
            var childStart = start + 1
            var colon: Int?
            var depth = 0
            var index = start + 1
            while depth >= 0 {
                let character = Unicode.Scalar(bytes[index])
                switch character {
                case "\"":
                    index += 1
                    while bytes[index] != UInt8(ascii: "\"") { index += bytes[index] == UInt8(ascii: "\\") ? 2 : 1 }
                case "{", "[": depth += 1
                case "}", "]": depth -= 1
                case ":" where depth == 0: colon = index
                default: break
                }
                if depth < 0 || (depth == 0 && character == ",") {
                    let value = trimmed((colon.map { $0 + 1 } ?? childStart)..<index)
                    let nameEnd = colon.map { trimmed(childStart..<$0).upperBound } ?? value.lowerBound
                    let indent = childStart..<trimmed(childStart..<index).lowerBound
                    if !value.isEmpty {
                        children.append(Child(indent: indent, separator: nameEnd..<value.lowerBound, value: value))
                    }
                    (childStart, colon) = (index + 1, nil)
                }
                index += 1
            }
            return children
        }
    }
}
