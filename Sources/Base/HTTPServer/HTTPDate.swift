internal import Encodings

/// The value of the `Date` header (RFC 9110, section 5.6.7: `Sun, 06 Nov 1994 08:49:37 GMT`), formatted at most once
/// per second.
package struct HTTPDate: Sendable {
    /// Length of the text, in bytes.
    static let byteCount = 29
    private static let weekdayNames: StaticString = "ThuFriSatSunMonTueWed"
    private static let monthNames: StaticString = "JanFebMarAprMayJunJulAugSepOctNovDec"

    private var second = Int64.min
    private var text = [UInt8](repeating: UInt8(ascii: " "), count: HTTPDate.byteCount)

    package init() {}

    /// Calls `body` with the text for a Unix time in seconds.
    package mutating func withText<Result>(at second: Int64, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        if second != self.second {
            self.second = second
            render()
        }
        return text.withUnsafeBytes(body)
    }

    private mutating func render() {
        let time = CivilTime(secondsSince1970: second)
        let date = time.date
        put(Self.weekdayNames, nameIndex: Int((time.daysSince1970 % 7 + 7) % 7), at: 0)
        text[3] = UInt8(ascii: ",")
        put(date.day, at: 5)
        put(Self.monthNames, nameIndex: date.month - 1, at: 8)
        put(date.year / 100, at: 12)
        put(date.year % 100, at: 14)
        put(time.hour, at: 17)
        text[19] = UInt8(ascii: ":")
        put(time.minute, at: 20)
        text[22] = UInt8(ascii: ":")
        put(time.second, at: 23)
        text.replaceSubrange(26..<29, with: "GMT".utf8)
    }

    private mutating func put(_ twoDigits: Int, at index: Int) {
        text[index] = UInt8(truncatingIfNeeded: twoDigits / 10 % 10) + UInt8(ascii: "0")
        text[index + 1] = UInt8(truncatingIfNeeded: twoDigits % 10) + UInt8(ascii: "0")
    }

    private mutating func put(_ names: StaticString, nameIndex: Int, at index: Int) {
        for offset in 0..<3 { text[index + offset] = names.utf8Start[nameIndex * 3 + offset] }
    }
}
