package import ByteCodec
package import Keyring
internal import State

extension StateLimits {
    /// Exceeds the ARN of a user with the longest possible path and name.
    package static let authorBytesMax = 1_024
}

/// Flag bits in a version's kind byte that say which fields follow it. A version with neither field is encoded as in
/// releases before 0.9.
private let hasExpiryBit: UInt8 = 0x80
private let hasAuthorBit: UInt8 = 0x40

extension ByteWriter {
    package mutating func write(_ kind: ValueKind, _ expiry: Expiry?, author: String?) {
        write(kind.rawValue | (expiry == nil ? 0 : hasExpiryBit) | (author == nil ? 0 : hasAuthorBit))
        if let expiry { write(expiry) }
        if let author { write(author) }
    }
}

extension ByteReader {
    package mutating func kindExpiryAndAuthor() throws(DecodingFailure) -> (ValueKind, Expiry?, author: String?) {
        let byte: UInt8 = try number()
        guard let kind = ValueKind(rawValue: byte & ~(hasExpiryBit | hasAuthorBit)) else { throw .unknownValue }
        return (
            kind, byte & hasExpiryBit == 0 ? nil : try expiry(),
            byte & hasAuthorBit == 0 ? nil : try text(max: StateLimits.authorBytesMax)
        )
    }
}
