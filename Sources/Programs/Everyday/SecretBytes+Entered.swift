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

    /// Random bytes often decode as UTF-16, so this also requires the zero bytes of mostly ASCII text.
    var isUTF16: Bool {
        guard case .utf16 = TextEncoding(guessing: self) else { return false }
        return count % 2 == 0 && withUnsafeBytes { $0.count(where: { $0 == 0 }) } * 4 >= count
    }

    static func isLineEnd(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r") }
}
