internal import Crypto
internal import Encodings
internal import ValueScanning

protocol UnescapedOutput {
    /// - Parameter range: The bytes of the stream that stand for `byte`.
    mutating func append(_ byte: UInt8, at range: Range<Int>)
}

/// Reduces a stream to a canonical form, which is the same however its special characters were escaped.
///
/// It decodes what follows a backslash, `%` or `&`, and reads each result again, which undoes nested escapes. It drops
/// quotes, backslashes, and the repetition of `$` or `%`. That decodes too much if a password contains `\n` or `%41`,
/// but does so alike for the password and for each escaped form of it.
struct Unescaper<Output: UnescapedOutput> {
    /// Bounds the input for one byte of output, so that a stream of quotes is not held back without end.
    private static var gapByteCountMax: Int { 256 }

    var output: Output
    private var position = 0
    private var escape = EscapeSequence()
    /// The range of the escape's first byte, which may itself have been escaped. Its other bytes follow directly.
    private var introducerRange = 0..<0
    /// The start of dropped bytes that belong to the next character, like the backslash of `\$`.
    private var prefixStart: Int?
    private var highSurrogate: UInt32?
    private var lastByte: UInt8 = 0
    private var lastEnd = 0

    init(into output: Output) { self.output = output }

    /// The position from which the stream is not yet decoded.
    var pendingStart: Int? { prefixStart ?? (escape.isEmpty ? nil : introducerRange.lowerBound) }

    mutating func read(_ byte: UInt8) {
        if position - lastEnd > Self.gapByteCountMax {
            flush()
            emit(0, at: position..<position)
        }
        position += 1
        guard !escape.isEmpty else { return begin(byte, at: position - 1..<position) }
        let range = introducerRange.lowerBound..<position
        switch escape.read(byte) {
        case .incomplete: break
        case .byte(let decoded): begin(decoded, at: range)
        case .codePoint(let number): begin(codePoint: number, at: range)
        case .invalid:
            flush()
            begin(byte, at: position - 1..<position)
        }
    }

    /// Takes an incomplete escape as text.
    mutating func flush() {
        var range = introducerRange
        for index in 0..<escape.count {
            emit(escape[index], at: range)
            range = range.upperBound..<range.upperBound + 1
        }
        escape = EscapeSequence()
    }

    private mutating func begin(_ byte: UInt8, at range: Range<Int>) {
        guard EscapeSequence.isIntroducer(byte) else { return emit(byte, at: range) }
        escape = EscapeSequence(introducer: byte)
        introducerRange = range
    }

    private mutating func begin(codePoint: UInt32, at range: Range<Int>) {
        var number = codePoint
        if let high = highSurrogate.take(), (0xDC00...0xDFFF).contains(number) {
            number = 0x10000 + (high & 0x3FF) << 10 + number & 0x3FF
        }
        if let scalar = Unicode.Scalar(number) {
            for byte in scalar.utf8 { begin(byte, at: range) }
        } else if number < 0xDC00 {
            highSurrogate = number
            prefixStart = prefixStart ?? range.lowerBound
        }
    }

    private mutating func emit(_ original: UInt8, at range: Range<Int>) {
        // A query string has `+` for a space. `ü` is `\xFC` in Latin-1 and `\xC3\xBC` in UTF-8, which are equal without
        // bit 6 and without the lead byte.
        let byte = original == UInt8(ascii: " ") ? UInt8(ascii: "+") : original < 0x80 ? original : original & 0xBF
        let start = prefixStart.take() ?? range.lowerBound
        switch byte {
        case UInt8(ascii: "\\"), 0x82, 0x83: prefixStart = start
        case UInt8(ascii: "\""), UInt8(ascii: "'"): break
        case UInt8(ascii: "$") where byte == lastByte, UInt8(ascii: "%") where byte == lastByte: break
        default:
            output.append(byte, at: start..<range.upperBound)
            lastByte = byte
            lastEnd = range.upperBound
        }
    }
}

extension ByteCursor: UnescapedOutput {
    mutating func append(_ byte: UInt8, at range: Range<Int>) { append(byte) }
}

extension SecretBytes {
    /// Returns the form to which an ``Unescaper`` reduces these bytes.
    ///
    /// - Parameter decodingEntities: False gives the form in which an escaped `;` has kept `&amp;` from being decoded.
    func canonicalForm(decodingEntities: Bool = true) -> SecretBytes {
        rewritten { input, output in
            var unescaper = Unescaper(into: output)
            for byte in input {
                if !decodingEntities, byte == UInt8(ascii: ";") { unescaper.flush() }
                unescaper.read(byte)
            }
            unescaper.flush()
            output = unescaper.output
        }
    }
}
