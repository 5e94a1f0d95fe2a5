internal import Crypto
internal import Encodings
internal import Glibc
internal import JSON

/// Compares and decodes values without copying them into memory that is not wiped. The comparisons do not take constant
/// time.
extension SecretBytes {
    /// The bytes without a UTF-8 byte order mark, and without whitespace at either end.
    var trimmed: SecretBytes {
        withUnsafeBytes { bytes in
            func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D }
            var rest = bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0).drop(while: isSpace)
            while rest.last.map(isSpace) == true { rest = rest.dropLast() }
            return rest.count == count ? self : SecretBytes(rest)
        }
    }

    /// The bytes with percent escapes decoded and CRLF turned into LF; nil if they have neither.
    var unescaped: SecretBytes? {
        guard contains(byte: UInt8(ascii: "%")) || contains(byte: 0x0D) else { return nil }
        var length = 0
        let buffer = SecretBytes(count: count) { output in
            withUnsafeBytes { input in
                var index = 0
                while index < input.count {
                    var byte = input[index]
                    index += 1
                    if byte == 0x0D, index < input.count, input[index] == 0x0A { continue }
                    if byte == UInt8(ascii: "%"), index + 1 < input.count,
                        let high = PercentEncoding.value(of: input[index]),
                        let low = PercentEncoding.value(of: input[index + 1])
                    {
                        byte = high << 4 | low
                        index += 2
                    }
                    output[length] = byte
                    length += 1
                }
            }
        }
        return length == count ? nil : buffer.withUnsafeBytes { SecretBytes($0.prefix(length)) }
    }

    /// The bytes with JSON's backslash escapes decoded; nil if they have none, or an invalid one.
    var jsonUnescaped: SecretBytes? {
        let (backslash, quote) = (UInt8(ascii: "\\"), UInt8(ascii: "\""))
        guard contains(byte: backslash) else { return nil }
        var length = 0
        // Builds a JSON string. Bare quotes are escaped, since the text may be a whole line of a log.
        let buffer = SecretBytes(count: 2 * count + 2) { output in
            func append(_ byte: UInt8) {
                output[length] = byte
                length += 1
            }
            append(quote)
            withUnsafeBytes { input in
                var isEscaped = false
                for byte in input {
                    if byte == quote, !isEscaped { append(backslash) }
                    append(byte)
                    isEscaped = byte == backslash && !isEscaped
                }
            }
            append(quote)
        }
        let literal = buffer.withUnsafeBytes { SecretBytes($0.prefix(length)) }
        guard case .secret(let text)? = try? JSONReader.readSecret(literal.bytes) else { return nil }
        return text
    }

    func hasSameBytes(as other: SecretBytes) -> Bool { count == other.count && contains(other) }

    func contains(_ part: SecretBytes) -> Bool {
        withUnsafeBytes { bytes in
            part.withUnsafeBytes { part in
                guard let partStart = part.baseAddress, let firstByte = part.first else { return true }
                guard var start = bytes.baseAddress, part.count <= bytes.count else { return false }
                let end = start + (bytes.count - part.count + 1)
                while let candidate = memchr(start, CInt(firstByte), end - start) {
                    if memcmp(candidate, partStart, part.count) == 0 { return true }
                    start = UnsafeRawPointer(candidate) + 1
                }
                return false
            }
        }
    }

    func split(whereSeparator isSeparator: (UInt8) -> Bool) -> [SecretBytes] {
        withUnsafeBytes {
            $0.split(omittingEmptySubsequences: false, whereSeparator: isSeparator).map(SecretBytes.init)
        }
    }

    convenience init(_ slice: Slice<UnsafeRawBufferPointer>) {
        self.init(copying: UnsafeRawBufferPointer(rebasing: slice))
    }

    private func contains(byte: UInt8) -> Bool {
        withUnsafeBytes { bytes in bytes.baseAddress.flatMap { memchr($0, CInt(byte), bytes.count) } != nil }
    }
}
