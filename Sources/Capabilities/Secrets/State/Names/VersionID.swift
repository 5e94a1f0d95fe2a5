package import ByteCodec
import Crypto
internal import State

/// The ID of a version: the `ClientRequestToken` that created it, verbatim. It can be any text, but is nearly always a
/// UUID, which is stored without allocating.
package struct VersionID: ByteExactText {
    private enum Storage: Sendable {
        /// A UUID in canonical form: lower case, with hyphens.
        case uuid(UInt64, UInt64)
        case text(String)
    }

    private let storage: Storage

    package init(_ text: String) {
        var text = text
        self = text.withUTF8 { VersionID(uuid: UnsafeRawBufferPointer($0)) } ?? VersionID(storage: .text(text))
    }

    private init(storage: Storage) { self.storage = storage }

    package var rawValue: String {
        switch storage {
        case .text(let text): text
        case .uuid: withUTF8 { $0.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
        }
    }

    /// Calls `body` with the ID's UTF-8 bytes.
    func withUTF8<Result>(_ body: (RawSpan) -> Result) -> Result {
        switch storage {
        case .text(let text): return body(text.utf8.span.bytes)
        case .uuid(let high, let low):
            return withUnsafeTemporaryAllocation(byteCount: 36, alignment: 1) { text in
                text.initializeMemory(as: UInt8.self, repeating: UInt8(ascii: "-"))
                for group in 0..<8 {
                    let bits = UInt16(truncatingIfNeeded: (group < 4 ? high : low) >> (48 - 16 * (group % 4)))
                    text.storeBytes(
                        of: Self.hexDigits(bits).bigEndian, toByteOffset: Self.offset(ofGroup: group), as: UInt32.self)
                }
                return body(UnsafeRawBufferPointer(text).bytes)
            }
        }
    }

    // MARK: UUIDs

    package init(high: UInt64, low: UInt64) { storage = .uuid(high, low) }

    /// A UUID of version 4 (RFC 9562, section 5.4).
    package static func random() -> VersionID {
        let bits = SecureRandom.identifier()
        return VersionID(high: bits.high & ~0xF000 | 0x4000, low: bits.low >> 2 | 1 << 63)
    }

    /// - Returns: Nil unless the bytes are a UUID in canonical form.
    init?(uuid text: UnsafeRawBufferPointer) {
        guard text.count == 36, [8, 13, 18, 23].allSatisfy({ text[$0] == UInt8(ascii: "-") }) else { return nil }
        var words: (high: UInt64, low: UInt64) = (0, 0)
        for group in 0..<8 {
            let digits = UInt32(
                bigEndian: text.loadUnaligned(fromByteOffset: Self.offset(ofGroup: group), as: UInt32.self))
            let bits = Self.decodeHexDigits(digits)
            guard Self.hexDigits(bits) == digits else { return nil }
            if group < 4 {
                words.high = words.high << 16 | UInt64(bits)
            } else {
                words.low = words.low << 16 | UInt64(bits)
            }
        }
        storage = .uuid(words.high, words.low)
    }

    /// The byte offset of a group of four digits. Hyphens follow the 2nd, 3rd, 4th and 5th groups.
    private static func offset(ofGroup group: Int) -> Int { 4 * group + min(max(group - 1, 0), 4) }

    /// Encodes 16 bits as four hexadecimal digits, one per byte. Branch-free, since the CPU cannot predict which random
    /// digits are letters.
    private static func hexDigits(_ bits: UInt16) -> UInt32 {
        let pairs = (UInt32(bits) << 8 | UInt32(bits)) & 0x00FF_00FF
        let values = (pairs << 4 | pairs) & 0x0F0F_0F0F
        let isLetter = (values + 0x0606_0606) >> 4 & 0x0101_0101
        return values + 0x3030_3030 + isLetter * UInt32(UInt8(ascii: "a") - UInt8(ascii: "9") - 1)
    }

    /// The inverse of `hexDigits`. The result is arbitrary for bytes that are not hexadecimal digits.
    private static func decodeHexDigits(_ digits: UInt32) -> UInt16 {
        let isLetter = digits >> 6 & 0x0101_0101
        let values = ((digits & 0x0F0F_0F0F) + isLetter * 9) & 0x0F0F_0F0F
        let pairs = (values >> 4 | values) & 0x00FF_00FF
        return UInt16(truncatingIfNeeded: pairs >> 8 | pairs)
    }

    // MARK: Comparison

    package static func == (a: Self, b: Self) -> Bool {
        switch (a.storage, b.storage) {
        case (.uuid(let aHigh, let aLow), .uuid(let bHigh, let bLow)): aHigh == bHigh && aLow == bLow
        case (.text(let a), .text(let b)): a.utf8.elementsEqual(b.utf8)
        default: false
        }
    }

    package func hash(into hasher: inout Hasher) { withUTF8 { $0.withUnsafeBytes { hasher.combine(bytes: $0) } } }
}

extension ByteWriter {
    package mutating func write(_ id: VersionID) { id.withUTF8 { write(field: $0) } }
}

extension ByteReader {
    package mutating func versionID() throws(DecodingFailure) -> VersionID {
        var lookahead = self
        if let id = VersionID(uuid: try lookahead.take(try lookahead.count(max: StateLimits.versionIDBytesMax))) {
            self = lookahead
            return id
        }
        return VersionID(try text(max: StateLimits.versionIDBytesMax))
    }
}

extension VersionID: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.versionID() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}
