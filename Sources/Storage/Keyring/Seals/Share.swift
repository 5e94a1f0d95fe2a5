package import Crypto

/// One person's Shamir share of a ``SealKey``.
///
///     "conclave-share-v1" | number (1), value (32) and the beginning of their SHA-256 (2), in Crockford's Base32, in
///     groups of four
///
/// The format is designed for paper: case, spaces and hyphens are ignored, and O, I and L are read as the digits they
/// resemble.
package struct Share: Sendable {
    private static let prefix = Array("conclave-share-v1".utf8)
    private static let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ".utf8)
    private static let pointByteCount = 1 + SealKey.keyByteCount
    static let characterCount = (pointByteCount + 2) * 8 / 5

    /// The share's number followed by its value.
    private let point: SecretBytes

    /// The share's number, starting at 1.
    package var number: UInt8 { point.withUnsafeBytes { $0[0] } }
    var value: SecretBytes { SecretBytes(copying: point.bytes.extracting(1..<point.count)) }
    var hash: [UInt8] { SHA256.hash(point.bytes).bytes }

    init(number: UInt8, value: SecretBytes) {
        point = SecretBytes(count: Self.pointByteCount) { point in
            point[0] = number
            value.withUnsafeBytes { point[1...].copyBytes(from: $0) }
        }
    }

    /// Parses a line. The prefix is optional, and any text before it is skipped.
    package init(text: SecretBytes) throws(ShareError) {
        var digits: [UInt8] = []
        digits.reserveCapacity(text.count)
        defer { digits.withUnsafeMutableBytes { wipe($0) } }
        text.withUnsafeBytes { digits.append(contentsOf: $0.lazy.compactMap(Self.digit)) }
        let start = digits.firstRange(of: Self.prefix.compactMap(Self.digit))?.upperBound ?? 0
        guard digits.count - start == Self.characterCount else { throw .length(digits.count - start) }
        let bytes = digits[start...].withUnsafeBytes { Self.regroup($0, from: 5, to: 8) }
        point = SecretBytes(copying: bytes.bytes.extracting(0..<Self.pointByteCount))
        let checksum = hash.prefix(2)
        guard bytes.withUnsafeBytes({ $0.suffix(2).elementsEqual(checksum) }) else { throw .mistyped }
    }

    package var text: SecretBytes {
        let pointWithChecksum = SecretBytes(count: point.count + 2) { bytes in
            point.withUnsafeBytes { bytes.copyMemory(from: $0) }
            bytes[point.count...].copyBytes(from: hash.prefix(2))
        }
        let digits = pointWithChecksum.withUnsafeBytes { Self.regroup($0, from: 8, to: 5) }
        let start = Self.prefix.count + 1
        return SecretBytes(count: Self.prefix.count + digits.count / 4 * 5) { text in
            text.initializeMemory(as: UInt8.self, repeating: UInt8(ascii: "-"))
            text.copyBytes(from: Self.prefix)
            digits.withUnsafeBytes {
                for (index, digit) in $0.enumerated() { text[start + index + index / 4] = Self.alphabet[Int(digit)] }
            }
        }
    }

    private static func digit(_ character: UInt8) -> UInt8? {
        switch (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(character) ? character - 0x20 : character {
        case UInt8(ascii: "O"): 0
        case UInt8(ascii: "I"), UInt8(ascii: "L"): 1
        case UInt8(ascii: "U"): digit(UInt8(ascii: "V"))
        case let capital: alphabet.firstIndex(of: capital).map { UInt8($0) }
        }
    }

    /// Repacks the bits into groups of a different width.
    private static func regroup(_ groups: UnsafeRawBufferPointer, from oldWidth: Int, to newWidth: Int) -> SecretBytes {
        SecretBytes(count: groups.count * oldWidth / newWidth) { result in
            for bitIndex in 0..<groups.count * oldWidth {
                let shift: Int = oldWidth - 1 - bitIndex % oldWidth
                let bit: UInt8 = (groups[bitIndex / oldWidth] >> shift) & 1
                result[bitIndex / newWidth] = (result[bitIndex / newWidth] << 1) | bit
            }
        }
    }
}

/// The reason that a share was rejected.
package enum ShareError: Error, Equatable, CustomStringConvertible {
    case length(Int)
    case mistyped
    case wrongShareSet
    case repeated(number: UInt8)

    package var description: String {
        switch self {
        case .length(let count):
            "a share has \(Share.characterCount) letters and digits after 'conclave-share-v1', and this has \(count); enter it on one line"
        case .mistyped: "the share has a wrong character; compare it with the original"
        case .wrongShareSet:
            "the share is typed correctly, but belongs to another cluster or to a seal that does not protect these keys"
        case .repeated(let number): "share \(number) was entered already; enter another one"
        }
    }
}
