import Encodings
import Testing

/// Covers the in-place variants. JSONTests and AccessTests cover the variants that return a new value.
struct Base64Tests {
    /// RFC 4648, section 10.
    static let vectors = [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("fooba", "Zm9vYmE="),
        ("foobar", "Zm9vYmFy"),
    ]

    private func decodedURL(_ text: String, count: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        let isValid = bytes.withUnsafeMutableBytes { bytes in
            Array(text.utf8).withUnsafeBytes { Base64URL.decode($0, into: bytes) }
        }
        return isValid ? bytes : nil
    }

    @Test(arguments: vectors)
    func `the RFC 4648 vectors decode in place`(plain: String, text: String) {
        var memory = Array(text.utf8)
        let count = memory.withUnsafeMutableBytes { Base64.decodeInPlace($0) }
        #expect(count == plain.utf8.count)
        #expect(memory.starts(with: plain.utf8))
        #expect(Base64.decodeIgnoringSpareBits(text) == Array(plain.utf8))
    }

    @Test(arguments: vectors)
    func `the RFC 4648 vectors have no padding in base64url`(plain: String, text: String) {
        let digits = text.filter { $0 != "=" }
        #expect(Base64URL.encode(Array(plain.utf8)) == digits)
        #expect(decodedURL(digits, count: plain.utf8.count) == Array(plain.utf8))
        #expect(decodedURL(digits, count: plain.utf8.count + 1) == nil)
    }

    @Test(arguments: [("Zh==", "f"), ("Zm9=", "fo")])
    func `spare bits are ignored only on request`(text: String, plain: String) {
        var memory = Array(text.utf8)
        let count = memory.withUnsafeMutableBytes { Base64.decodeInPlace($0) }
        #expect(count == nil)
        #expect(Base64.decodeIgnoringSpareBits(text) == Array(plain.utf8))
    }

    @Test(arguments: ["Zg", "Zg=", "Z===", "====", "Zg=A", "Zm9-", "Zm 9"])
    func `ignoring spare bits still rejects other malformed input`(text: String) {
        #expect(Base64.decodeIgnoringSpareBits(text) == nil)
    }
}
