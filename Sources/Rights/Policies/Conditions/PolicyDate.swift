internal import Encodings

/// Parses dates in conditions (iam.md section 3.2): `2026-12-23`, `2026-12-23T01:40:00Z` with an optional fraction or
/// offset, or seconds since 1970.
package enum PolicyDate {
    /// - Returns: Milliseconds since 1970, or nil if the text is not a date.
    package static func milliseconds(_ text: String) -> Int64? {
        if text.utf8.count <= 15, let seconds = Int64(text) { return seconds * 1_000 }
        var reader = Reader(remainder: text.utf8[...])
        guard let year = reader.readNumber(4), reader.consume("-"), let month = reader.readNumber(2),
            reader.consume("-"),
            let day = reader.readNumber(2),
            let date = CivilDate(year: Int(year), month: Int(month), day: Int(day))
        else { return nil }
        let midnight = date.daysSince1970 * 86_400_000
        if reader.remainder.isEmpty { return midnight }
        guard reader.consume("T"), let time = reader.readTime(), let offset = reader.readZoneOffset(),
            reader.remainder.isEmpty
        else {
            return nil
        }
        return midnight + time - offset
    }

    /// Consumes the text one field at a time.
    private struct Reader {
        var remainder: Substring.UTF8View

        mutating func consume(_ character: Unicode.Scalar) -> Bool {
            guard remainder.first == UInt8(ascii: character) else { return false }
            remainder.removeFirst()
            return true
        }

        mutating func readNumber(_ digitCount: Int) -> Int64? {
            let field = remainder.prefix(digitCount)
            guard field.count == digitCount, field.allSatisfy(PolicyASCII.isDigit) else { return nil }
            remainder.removeFirst(digitCount)
            return field.reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
        }

        /// `01:40`, `01:40:00` or `01:40:00.000`, in milliseconds.
        mutating func readTime() -> Int64? {
            guard let hour = readNumber(2), consume(":"), let minute = readNumber(2), hour < 24, minute < 60 else {
                return nil
            }
            let milliseconds = (hour * 60 + minute) * 60_000
            guard consume(":") else { return milliseconds }
            guard let second = readNumber(2), second < 60 else { return nil }
            guard consume(".") else { return milliseconds + second * 1_000 }
            let fraction = remainder.prefix(while: PolicyASCII.isDigit)
            guard !fraction.isEmpty else { return nil }
            remainder.removeFirst(fraction.count)
            var thousandths: Int64 = 0
            for digit in Array(fraction.prefix(3))
                + Array(repeating: UInt8(ascii: "0"), count: max(3 - fraction.count, 0))
            {
                thousandths = thousandths * 10 + Int64(digit - UInt8(ascii: "0"))
            }
            return milliseconds + second * 1_000 + thousandths
        }

        /// `Z`, `+01:00` or `-0100`, in milliseconds.
        mutating func readZoneOffset() -> Int64? {
            if consume("Z") { return 0 }
            let sign: Int64 = consume("-") ? -1 : 1
            guard sign == -1 || consume("+"), let hours = readNumber(2) else { return nil }
            _ = consume(":")
            guard let minutes = readNumber(2), hours < 24, minutes < 60 else { return nil }
            return sign * (hours * 60 + minutes) * 60_000
        }
    }
}
