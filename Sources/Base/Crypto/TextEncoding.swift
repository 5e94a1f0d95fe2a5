/// The encoding of a text file. Windows editors and shells may prefix UTF-8 with a byte order mark, or write UTF-16.
package enum TextEncoding: Equatable, Sendable {
    /// - Parameter start: The offset of the text, after any byte order mark.
    case utf8(start: Int)
    case utf16(start: Int, isBigEndian: Bool)

    /// Why input is not text. The raw value completes a sentence that starts with the input's name.
    package enum Failure: String, Error {
        case invalid = "is not UTF-8 text; save it as UTF-8"
        case zeroBytes = """
            has zero bytes, as UTF-16 without a byte order mark, UTF-32, a binary file or the output of 'env -0' has; \
            save it as UTF-8 text
            """
    }

    /// Converts text to UTF-8 without a byte order mark. It is UTF-16 only if its mark says so.
    ///
    /// - Parameter repairing: Whether invalid text becomes U+FFFD, for formats such as PEM that skip the text around
    ///   their content.
    package static func decode(_ content: SecretBytes, repairing: Bool = false) throws(Failure) -> SecretBytes {
        let encoding = TextEncoding(markOf: content)
        guard let text = encoding.convert(content, repairing: repairing) else {
            if encoding == .utf8(start: 0), content.withUnsafeBytes({ $0.contains(0) }) { throw .zeroBytes }
            throw .invalid
        }
        if text.withUnsafeBytes({ $0.contains(0) }) { throw .zeroBytes }
        return text
    }

    /// The encoding that the byte order mark names, or else UTF-8.
    package init(markOf content: SecretBytes) {
        self = content.withUnsafeBytes { bytes -> TextEncoding in
            if bytes.starts(with: [0xFE, 0xFF]) { return .utf16(start: 2, isBigEndian: true) }
            if bytes.starts(with: [0xFF, 0xFE]) { return .utf16(start: 2, isBigEndian: false) }
            return .utf8(start: bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        }
    }

    /// Also takes a zero byte in the first character for UTF-16. Only for searches and warnings, where a wrong guess
    /// changes no value.
    package init(guessing content: SecretBytes) {
        let zeros = content.withUnsafeBytes { bytes in bytes.prefix(2).map { $0 == 0 } }
        if zeros == [true, false] || zeros == [false, true] {
            self = .utf16(start: 0, isBigEndian: zeros[0])
        } else {
            self = TextEncoding(markOf: content)
        }
    }

    /// Converts from this encoding to UTF-8. Returns nil for invalid text, unless `repairing`.
    package func convert(_ content: SecretBytes, repairing: Bool = false) -> SecretBytes? {
        var count = 0
        let isValid = forEachUTF8Byte(of: content, repairing: repairing) { _ in count += 1 }
        guard isValid || repairing else { return nil }
        if isValid, self == .utf8(start: 0) { return content }
        return SecretBytes(count: count) { text in
            var position = 0
            _ = forEachUTF8Byte(of: content, repairing: repairing) { byte in
                text[position] = byte
                position += 1
            }
        }
    }

    /// - Returns: Whether the text is valid.
    private func forEachUTF8Byte(of content: SecretBytes, repairing: Bool, _ emit: (UInt8) -> Void) -> Bool {
        content.withUnsafeBytes { bytes -> Bool in
            switch self {
            case .utf8(let start):
                let units = bytes[start...].makeIterator()
                return !transcode(units, from: UTF8.self, to: UTF8.self, stoppingOnError: !repairing, into: emit)
            case .utf16(let start, let isBigEndian):
                let units = stride(from: start, to: bytes.count - 1, by: 2).lazy.map { offset -> UInt16 in
                    let unit = bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self)
                    return isBigEndian ? UInt16(bigEndian: unit) : UInt16(littleEndian: unit)
                }
                let hasErrors = transcode(
                    units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: !repairing, into: emit)
                return !hasErrors && bytes.count % 2 == 0
            }
        }
    }
}

extension SecretBytes {
    /// A stored value without UTF-8's byte order mark, which Windows editors add and JSON parsers may ignore.
    package var withoutByteOrderMark: SecretBytes {
        TextEncoding(markOf: self) == .utf8(start: 3) ? slice(3..<count) : self
    }
}
