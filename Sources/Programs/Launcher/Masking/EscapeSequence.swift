internal import Encodings

/// Parses one escape byte by byte: `%3C`, `\n`, `\074`, `\x3c`, `\u003c`, `\U0000003c`, `&lt;`, `&#60;` or `&#x3c;`.
struct EscapeSequence {
    enum Step {
        case incomplete, invalid
        case byte(UInt8)
        case codePoint(UInt32)
    }

    private static let byteCountMax = 10
    private static let entities = [("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&"), ("&quot;", "\""), ("&apos;", "'")]
        .map { (text: Array($0.utf8), byte: UInt8(ascii: $1)) }

    private var bytes = SIMD16<UInt8>.zero
    private var number: UInt32 = 0
    private(set) var count = 0

    init() {}

    init(introducer: UInt8) {
        bytes[0] = introducer
        count = 1
    }

    static func isIntroducer(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: "\\") || byte == UInt8(ascii: "%") || byte == UInt8(ascii: "&")
    }

    var isEmpty: Bool { count == 0 }

    subscript(index: Int) -> UInt8 { bytes[index] }

    /// A complete sequence becomes empty. An invalid one keeps the bytes before `byte`.
    mutating func read(_ byte: UInt8) -> Step {
        guard count < Self.byteCountMax else { return .invalid }
        bytes[count] = byte
        let step = parse(byte)
        switch step {
        case .incomplete: count += 1
        case .byte, .codePoint: self = Self()
        case .invalid: break
        }
        return step
    }

    private mutating func parse(_ byte: UInt8) -> Step {
        switch (Unicode.Scalar(bytes[0]), Unicode.Scalar(bytes[1])) {
        case ("%", _): digit(byte, at: 1...2)
        case ("&", "#"): numericEntity(byte)
        case ("&", _): namedEntity()
        case (_, "0"..."3"): digit(byte, at: 1...3, radix: 8)
        case (_, "x"): digit(byte, at: 2...3)
        case (_, "u"): digit(byte, at: 2...5)
        case (_, "U"): digit(byte, at: 2...9)
        case (_, "a"): .byte(0x07)
        case (_, "b"): .byte(0x08)
        case (_, "t"): .byte(0x09)
        case (_, "n"): .byte(0x0A)
        case (_, "v"): .byte(0x0B)
        case (_, "f"): .byte(0x0C)
        case (_, "r"): .byte(0x0D)
        case (_, "e"), (_, "E"): .byte(0x1B)
        default: .invalid
        }
    }

    /// - Parameter indices: Where the sequence has digits. Four or more give a code point.
    private mutating func digit(_ byte: UInt8, at indices: ClosedRange<Int>, radix: UInt32 = 16) -> Step {
        guard count >= indices.lowerBound else { return .incomplete }
        guard let digit = PercentEncoding.value(of: byte), digit < radix else { return .invalid }
        number = number * radix + UInt32(digit)
        guard count == indices.upperBound else { return .incomplete }
        return indices.count < 4 ? .byte(UInt8(number)) : .codePoint(number)
    }

    private mutating func numericEntity(_ byte: UInt8) -> Step {
        if byte == UInt8(ascii: ";"), number > 0 { return .codePoint(number) }
        let isHex = bytes[2] | 0x20 == UInt8(ascii: "x")
        return digit(byte, at: (isHex ? 3 : 2)...Self.byteCountMax, radix: isHex ? 16 : 10)
    }

    private func namedEntity() -> Step {
        let entity = Self.entities.first { entity in
            count < entity.text.count && (1...count).allSatisfy { entity.text[$0] == bytes[$0] }
        }
        guard let entity else { return .invalid }
        return count + 1 == entity.text.count ? .byte(entity.byte) : .incomplete
    }
}
