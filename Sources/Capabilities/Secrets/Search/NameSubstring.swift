/// A substring to search for in names. Matching ignores ASCII case.
package struct NameSubstring: Sendable {
    /// In lower case.
    private let text: [UInt8]

    package init(_ text: String) { self.text = text.utf8.map(Self.lowerCased) }

    package func occurs(in name: UnsafeRawBufferPointer) -> Bool {
        guard name.count >= text.count else { return false }
        guard let first = text.first else { return true }
        for start in 0...name.count - text.count where Self.lowerCased(name[start]) == first {
            if text.indices.allSatisfy({ Self.lowerCased(name[start + $0]) == text[$0] }) { return true }
        }
        return false
    }

    private static func lowerCased(_ byte: UInt8) -> UInt8 { byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte }
}
