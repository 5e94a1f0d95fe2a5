/// The character encoding of a text file. Windows editors and shells may prefix UTF-8 with a byte order mark, or write
/// UTF-16.
///
/// Detected from the byte order mark or, for UTF-16 without one, from the zero byte next to the first character, which
/// is ASCII in every file that this program reads. YAML 1.2.2, section 5.2, uses the same method.
package enum TextEncoding: Equatable, Sendable {
    /// - Parameter start: The offset of the text, after any byte order mark.
    case utf8(start: Int)
    case utf16(start: Int, isBigEndian: Bool)

    package init(of bytes: UnsafeRawBufferPointer) {
        let firstBytes = (bytes.first, bytes.dropFirst().first, bytes.dropFirst(2).first)
        self =
            switch firstBytes {
            case (0xEF, 0xBB, 0xBF): .utf8(start: 3)
            case (0xFE, 0xFF, _): .utf16(start: 2, isBigEndian: true)
            case (0xFF, 0xFE, _): .utf16(start: 2, isBigEndian: false)
            case (0, .some(1...), _): .utf16(start: 0, isBigEndian: true)
            case (.some(1...), 0, _): .utf16(start: 0, isBigEndian: false)
            default: .utf8(start: 0)
            }
    }

    /// Decodes a file's bytes. Returns nil if they are not valid text.
    package static func text(_ bytes: UnsafeRawBufferPointer) -> String? {
        switch TextEncoding(of: bytes) {
        case .utf8(let start): return String(validating: bytes[start...], as: UTF8.self)
        case .utf16(let start, let isBigEndian):
            guard bytes.count % 2 == 0 else { return nil }
            return String(validating: codeUnits(bytes, start, isBigEndian), as: UTF16.self)
        }
    }

    /// Converts an ASCII secret from any supported encoding. Other input is returned unchanged, for the caller's parser
    /// to reject.
    package static func ascii(_ secret: SecretBytes) -> SecretBytes {
        secret.withUnsafeBytes { bytes in
            switch TextEncoding(of: bytes) {
            case .utf8(start: 0): return secret
            case .utf8(let start): return SecretBytes(copying: UnsafeRawBufferPointer(rebasing: bytes[start...]))
            case .utf16(let start, let isBigEndian):
                let units = codeUnits(bytes, start, isBigEndian)
                guard bytes.count % 2 == 0, units.allSatisfy({ $0 < 0x80 }) else { return secret }
                return SecretBytes(count: units.count) { destination in
                    for (position, unit) in units.enumerated() {
                        destination[position] = UInt8(truncatingIfNeeded: unit)
                    }
                }
            }
        }
    }

    /// Converts secret text from any supported encoding to UTF-8 without a byte order mark. Returns nil if it is not
    /// valid text.
    package static func utf8(_ secret: SecretBytes) -> SecretBytes? {
        secret.withUnsafeBytes { bytes in
            switch TextEncoding(of: bytes) {
            case .utf8(let start):
                let text = UnsafeRawBufferPointer(rebasing: bytes[start...])
                let isInvalid = transcode(
                    text.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true, into: { _ in })
                return isInvalid ? nil : SecretBytes(copying: text)
            case .utf16(let start, let isBigEndian):
                let units = codeUnits(bytes, start, isBigEndian)
                var count = 0
                let isInvalid = transcode(
                    units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: true,
                    into: { _ in count += 1 })
                guard bytes.count % 2 == 0, !isInvalid else { return nil }
                return SecretBytes(count: count) { destination in
                    var position = 0
                    _ = transcode(units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: true) {
                        byte in
                        destination[position] = byte
                        position += 1
                    }
                }
            }
        }
    }

    /// Returns the UTF-16 code units lazily, without copying.
    private static func codeUnits(_ bytes: UnsafeRawBufferPointer, _ start: Int, _ isBigEndian: Bool)
        -> some RandomAccessCollection<UInt16>
    {
        (0..<(bytes.count - start) / 2).lazy.map { position in
            let unit = bytes.loadUnaligned(fromByteOffset: start + 2 * position, as: UInt16.self)
            return isBigEndian ? UInt16(bigEndian: unit) : UInt16(littleEndian: unit)
        }
    }
}
