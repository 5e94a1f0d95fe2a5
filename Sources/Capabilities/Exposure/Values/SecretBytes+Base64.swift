internal import Crypto
internal import Encodings
internal import ValueScanning

/// Decodes Base64 as people store it: in either alphabet, with or without padding, wrapped, and within other text.
extension SecretBytes {
    /// Fewer digits are more likely a word.
    private static let digitCountMin = 8
    /// No tool wraps Base64 into shorter lines.
    private static let wrappedLineLengthMin = 32

    /// The decoded bytes; nil unless the whole text is Base64.
    var base64Decoded: SecretBytes? {
        guard count >= Self.digitCountMin else { return nil }
        var isValid = false
        let decoded = rewritten { input, output in
            var decoder = Base64Bits()
            var isPadded = false
            for byte in input where !byte.isSpaceOrLineBreak {
                if byte == UInt8(ascii: "=") {
                    isPadded = true
                    continue
                }
                guard !isPadded, let digit = byte.base64Value else { return }
                decoder.add(digit, to: &output)
            }
            isValid = decoder.isComplete
        }
        return isValid ? decoded : nil
    }

    /// Every run of Base64 digits, decoded from each of its first four digits, since a run may begin with other text.
    /// Most of the result is noise. The byte 0xFF, which no text has, ends each run.
    var embeddedBase64Decoded: SecretBytes {
        rewritten(capacity: 4 * (count + 1)) { input, output in
            for skippedCount in 0..<4 {
                var decoder = Base64Bits()
                var (index, digitCount) = (0, 0)
                while index < input.count {
                    let byte = input[index]
                    index += 1
                    if let digit = byte.base64Value {
                        if digitCount >= skippedCount { decoder.add(digit, to: &output) }
                        digitCount += 1
                    } else if digitCount > 0, !byte.isLineBreak,
                        !byte.isSpaceOrLineBreak || digitCount < Self.digitCountMin
                    {
                        output.append(0xFF)
                        (decoder, digitCount) = (Base64Bits(), 0)
                    }
                }
                output.append(0xFF)
            }
        }
    }

    /// The text with each Base64 encoding of printable text decoded in place; nil if it has none. A JWT is kept.
    var base64TextsDecoded: SecretBytes? {
        let result = rewritten { input, output in
            var start = 0
            while start < input.count {
                let ends = Self.base64LineEnds(in: input, from: start)
                var end = max(ends.last ?? start, start + 1)
                var decoded: SecretBytes?
                // The last line may be the first word after the Base64.
                for candidate in ends.suffix(2).reversed() where candidate - start >= Self.digitCountMin {
                    guard !input.hasJWTPart(at: start..<candidate),
                        let text = SecretBytes(input[start..<candidate]).base64Decoded, text.isPrintable
                    else { continue }
                    (decoded, end) = (text, candidate)
                    break
                }
                if let decoded {
                    decoded.withUnsafeBytes { output.append($0) }
                } else {
                    output.append(UnsafeRawBufferPointer(rebasing: input[start..<end]))
                }
                start = end
            }
        }
        return result.count == count ? nil : result
    }

    /// Returns where each line of the Base64 at `start` ends. The last includes the padding.
    private static func base64LineEnds(in bytes: UnsafeRawBufferPointer, from start: Int) -> [Int] {
        var ends: [Int] = []
        var lineStart = start
        while case let end = bytes.skip(from: lineStart, while: { $0.base64Value != nil }), end > lineStart {
            ends.append(bytes.skip(from: end) { $0 == UInt8(ascii: "=") })
            guard end - lineStart >= wrappedLineLengthMin else { break }
            lineStart = bytes.skip(from: end) { $0.isSpaceOrLineBreak }
        }
        return ends
    }

    private var isPrintable: Bool {
        withUnsafeBytes { $0.allSatisfy { $0 >= 0x20 || $0.isSpaceOrLineBreak } } && isUTF8
    }
}

/// The bits of Base64 digits that do not fill a byte yet.
private struct Base64Bits {
    private var bits: UInt32 = 0
    private var count: UInt32 = 0

    /// Whether an encoder could have ended here.
    var isComplete: Bool { count < 6 && bits == 0 }

    mutating func add(_ digit: UInt8, to output: inout ByteCursor) {
        bits = bits &<< 6 | UInt32(digit)
        count += 6
        guard count >= 8 else { return }
        count -= 8
        output.append(UInt8(bits &>> count))
        bits &= 1 &<< count - 1
    }
}

extension UInt8 {
    /// The value of a digit of either Base64 alphabet.
    var base64Value: UInt8? {
        if isLowercase { return self - 71 }
        if isUppercase { return self - 65 }
        if isDigit { return self + 4 }
        return isAny(of: "+-") ? 62 : isAny(of: "/_") ? 63 : nil
    }
}

extension UnsafeRawBufferPointer {
    /// Whether these digits are the header or the claims of a JSON Web Token.
    func hasJWTPart(at digits: Range<Int>) -> Bool {
        has("eyJ", at: digits.lowerBound) && has(".", at: digits.upperBound)
    }
}
