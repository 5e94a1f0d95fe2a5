internal import Encodings

/// Parses dates in conditions (iam.md section 3.2): `2026-12-23`, `2026-12-23T01:40:00Z` with an optional fraction or
/// offset, or seconds since 1970.
package enum PolicyDate {
    /// - Returns: Milliseconds since 1970, or nil if the text is not a date.
    package static func milliseconds(_ text: String) -> Int64? {
        if text.utf8.count <= 15, let seconds = Int64(text) { return seconds * 1_000 }
        var reader = Reader(rest: text.utf8[...])
        guard let year = reader.number(4), reader.take("-"), let month = reader.number(2), reader.take("-"),
            let day = reader.number(2),
            let date = CivilDate(year: Int(year), month: Int(month), day: Int(day))
        else { return nil }
        let midnight = date.daysSince1970 * 86_400_000
        if reader.rest.isEmpty { return midnight }
        guard reader.take("T"), let time = reader.time(), let offset = reader.offset(), reader.rest.isEmpty else {
            return nil
        }
        return midnight + time - offset
    }

    /// Consumes the text one field at a time.
    private struct Reader {
        var rest: Substring.UTF8View

        mutating func take(_ character: Unicode.Scalar) -> Bool {
            guard rest.first == UInt8(ascii: character) else { return false }
            rest.removeFirst()
            return true
        }

        mutating func number(_ digits: Int) -> Int64? {
            let field = rest.prefix(digits)
            guard field.count == digits, field.allSatisfy(PolicyASCII.isDigit) else { return nil }
            rest.removeFirst(digits)
            return field.reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
        }

        /// `01:40`, `01:40:00` or `01:40:00.000`, in milliseconds.
        mutating func time() -> Int64? {
            guard let hour = number(2), take(":"), let minute = number(2), hour < 24, minute < 60 else { return nil }
            let milliseconds = (hour * 60 + minute) * 60_000
            guard take(":") else { return milliseconds }
            guard let second = number(2), second < 60 else { return nil }
            guard take(".") else { return milliseconds + second * 1_000 }
            let fraction = rest.prefix(while: PolicyASCII.isDigit)
            guard !fraction.isEmpty else { return nil }
            rest.removeFirst(fraction.count)
            var thousandths: Int64 = 0
            for digit in Array(fraction.prefix(3))
                + Array(repeating: UInt8(ascii: "0"), count: max(3 - fraction.count, 0))
            {
                thousandths = thousandths * 10 + Int64(digit - UInt8(ascii: "0"))
            }
            return milliseconds + second * 1_000 + thousandths
        }

        /// `Z`, `+01:00` or `-0100`, in milliseconds.
        mutating func offset() -> Int64? {
            if take("Z") { return 0 }
            let sign: Int64 = take("-") ? -1 : 1
            guard sign == -1 || take("+"), let hours = number(2) else { return nil }
            _ = take(":")
            guard let minutes = number(2), hours < 24, minutes < 60 else { return nil }
            return sign * (hours * 60 + minutes) * 60_000
        }
    }
}
