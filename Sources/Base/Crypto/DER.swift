/// Encodes the few ASN.1 types needed for public keys and ECDSA signatures (X.690, Distinguished Encoding Rules).
enum DER {
    static func sequence(_ parts: [UInt8]...) -> [UInt8] { encode(0x30, parts.flatMap { $0 }) }

    /// - Parameter content: The identifier's components, already encoded.
    static func objectIdentifier(_ content: [UInt8]) -> [UInt8] { encode(0x06, content) }

    static let null: [UInt8] = [0x05, 0x00]

    static func bitString(_ bytes: [UInt8]) -> [UInt8] { encode(0x03, [0] + bytes) }

    /// Encodes a non-negative integer from its big-endian bytes.
    static func integer(_ bytes: some Collection<UInt8>) -> [UInt8] {
        let digits = Array(bytes.drop { $0 == 0 })
        // Prepend a zero if the high bit is set, which would otherwise mean negative, and to encode zero itself.
        return encode(0x02, (digits.first ?? 0x80 >= 0x80 ? [0] : []) + digits)
    }

    private static func encode(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] {
        guard content.count >= 0x80 else { return [tag, UInt8(content.count)] + content }
        let length = withUnsafeBytes(of: UInt32(content.count).bigEndian) { Array($0.drop { $0 == 0 }) }
        return [tag, 0x80 | UInt8(length.count)] + length + content
    }
}
