/// A pattern with the wildcards of policies. A policy variable can have any value, so it counts as `*`.
package struct Glob {
    private static let anySequence = UInt8(ascii: "*")
    private static let anyCharacter = UInt8(ascii: "?")

    private var bytes: [UInt8] = []
    private(set) var variables: [String] = []

    package init(_ text: String) {
        var rest = text[...]
        while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
            bytes += Array(rest[..<start.lowerBound].utf8) + [Self.anySequence]
            variables.append(String(rest[start.upperBound..<end]))
            rest = rest[end...].dropFirst()
        }
        bytes += rest.utf8
    }

    /// A sample string that matches the pattern.
    var example: String {
        String(
            decoding: bytes.map { $0 == Self.anySequence || $0 == Self.anyCharacter ? UInt8(ascii: "x") : $0 },
            as: UTF8.self)
    }

    /// Whether some string matches both patterns.
    package func overlaps(_ other: Glob) -> Bool {
        // `reached[j]`: some text matches both the first `i` bytes of this pattern and the first `j` of the other.
        var reached = [true] + [Bool](repeating: false, count: other.bytes.count)
        for i in 0...bytes.count {
            var next = [Bool](repeating: false, count: reached.count)
            for j in reached.indices where reached[j] {
                let byte = i < bytes.count ? bytes[i] : nil
                let otherByte = j < other.bytes.count ? other.bytes[j] : nil
                if byte == Self.anySequence || otherByte == Self.anySequence {
                    next[j] = true
                    if otherByte != nil { reached[j + 1] = true }
                } else if let byte, let otherByte,
                    byte == otherByte || byte == Self.anyCharacter || otherByte == Self.anyCharacter
                {
                    next[j + 1] = true
                }
            }
            if i < bytes.count { reached = next }
        }
        return reached[other.bytes.count]
    }

    /// Whether this pattern matches every string that the other does. It may say no for unusual spellings, such as
    /// `?*` and `*?`, and does so if this pattern has a variable.
    func contains(_ other: Glob) -> Bool {
        guard variables.isEmpty else { return false }
        // `reached[j]`: the bytes of this pattern so far cover the first `j` bytes of the other.
        var reached = [true] + [Bool](repeating: false, count: other.bytes.count)
        for byte in bytes {
            var next = [byte == Self.anySequence && reached[0]]
            for (j, otherByte) in other.bytes.enumerated() {
                let coversByte = byte == otherByte || byte == Self.anyCharacter && otherByte != Self.anySequence
                next.append(byte == Self.anySequence ? reached[j + 1] || next[j] : reached[j] && coversByte)
            }
            reached = next
        }
        return reached[other.bytes.count]
    }
}
