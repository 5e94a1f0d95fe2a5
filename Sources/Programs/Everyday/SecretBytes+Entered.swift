internal import Crypto
internal import Import
internal import SecretReader

extension SecretBytes {
    /// The value that a person means by this input, without what `echo` and editors add. A text becomes UTF-8 without
    /// a byte order mark, and loses its line end if it has only one line. Binary data keeps every byte.
    var asEntered: SecretBytes {
        guard let text = isUTF16 ? try? TextEncoding.decode(self) : withoutByteOrderMark, text.isUTF8 else {
            return self
        }
        let line = text.withoutFinalLineEnd
        return line.withUnsafeBytes { $0.contains(where: Self.isLineEnd) } ? text : line
    }

    /// Drops one LF, CRLF or CR. A shell's `$(...)` leaves the CR of a file from Windows.
    var withoutFinalLineEnd: SecretBytes {
        let end = withUnsafeBytes { bytes in
            ["\r\n", "\n", "\r"].first { bytes.suffix($0.utf8.count).elementsEqual($0.utf8) }
        }
        return prefix(count - (end?.utf8.count ?? 0))
    }

    /// Random bytes often decode as UTF-16, so this also requires the zero bytes of mostly ASCII text. After a byte
    /// order mark, a final line feed also suffices, and so does an alphabet below U+1000, such as Cyrillic or Arabic.
    var isUTF16: Bool {
        guard case .utf16(let start, let isBigEndian) = TextEncoding(guessing: self), count % 2 == 0 else {
            return false
        }
        return withUnsafeBytes { bytes -> Bool in
            func unit(at offset: Int) -> UInt16 {
                let unit = bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self)
                return isBigEndian ? UInt16(bigEndian: unit) : UInt16(littleEndian: unit)
            }
            let offsets = stride(from: start, to: bytes.count, by: 2)
            let isMostlyASCII = bytes.count(where: { $0 == 0 }) * 4 >= bytes.count
            guard start > 0 else { return isMostlyASCII && offsets.allSatisfy { unit(at: $0) != 0 } }
            return isMostlyASCII || unit(at: bytes.count - 2) == 0x0A || offsets.allSatisfy { unit(at: $0) < 0x1000 }
        }
    }

    static func isLineEnd(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r") }
}
