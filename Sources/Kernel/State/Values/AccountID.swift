/// An account: twelve decimal digits, held as a number.
package struct AccountID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Number of digits of an AWS account id.
    package static let digitCount = 12
    /// The first number that needs thirteen digits.
    private static let end: UInt64 = 1_000_000_000_000

    /// For mutations that are of no account.
    package static let nobody = AccountID(number: 0)

    /// The digits as a number, below 10^12.
    package let rawValue: UInt64

    /// - Parameter text: Exactly twelve ASCII digits; nil for anything else.
    package init?(_ text: String) {
        let digits = text.utf8.span
        guard digits.count == Self.digitCount else { return nil }
        var number: UInt64 = 0
        for index in digits.indices {
            let byte = digits[index]
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            number = number * 10 + UInt64(byte - UInt8(ascii: "0"))
        }
        rawValue = number
    }

    package init?(rawValue: UInt64) {
        guard rawValue < Self.end else { return nil }
        self.init(number: rawValue)
    }

    private init(number: UInt64) { rawValue = number }

    /// The twelve digits.
    package var description: String {
        String(unsafeUninitializedCapacity: Self.digitCount) { digits in
            writeDigits(to: UnsafeMutableRawBufferPointer(digits))
            return Self.digitCount
        }
    }

    /// Writes the ``digitCount`` digits to the start of `digits`.
    package func writeDigits(to digits: UnsafeMutableRawBufferPointer) {
        var rest = rawValue
        for place in (0..<Self.digitCount).reversed() {
            digits[place] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
    }

    package static func < (a: AccountID, b: AccountID) -> Bool { a.rawValue < b.rawValue }
}
