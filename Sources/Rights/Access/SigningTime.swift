internal import Encodings

/// A SigV4 timestamp: `YYYYMMDDThhmmssZ`, the basic format of ISO 8601, in UTC, to the second.
struct SigningTime: Hashable, Sendable {
    /// Length of the text, in bytes.
    static let textByteCount = 16
    /// Length of its leading date, in bytes.
    static let dateByteCount = 8

    let secondsSince1970: Int64

    init(secondsSince1970: Int64) { self.secondsSince1970 = secondsSince1970 }

    /// Rounds down to a whole second.
    init(millisecondsSince1970: Int64) {
        let (seconds, remainder) = millisecondsSince1970.quotientAndRemainder(dividingBy: 1000)
        secondsSince1970 = remainder < 0 ? seconds - 1 : seconds
    }

    /// Parses the bytes of `range`. Fails unless they are exactly 16 ASCII characters that form a valid time. Leap
    /// seconds are rejected.
    init?(_ range: Range<Int>, of text: RawSpan) {
        guard range.count == Self.textByteCount else { return nil }
        let start = range.lowerBound
        guard text.byte(at: start + 8) == UInt8(ascii: "T"), text.byte(at: start + 15) == UInt8(ascii: "Z") else {
            return nil
        }
        func number(_ offset: Int, _ count: Int) -> Int? {
            var value = 0
            for i in start + offset..<start + offset + count {
                guard ASCII.isDigit(text.byte(at: i)) else { return nil }
                value = value * 10 + Int(text.byte(at: i) - UInt8(ascii: "0"))
            }
            return value
        }
        guard let year = number(0, 4), let month = number(4, 2), let day = number(6, 2),
            let hour = number(9, 2), let minute = number(11, 2), let second = number(13, 2)
        else { return nil }
        guard let date = CivilDate(year: year, month: month, day: day), hour < 24, minute < 60, second < 60 else {
            return nil
        }
        secondsSince1970 = date.daysSince1970 * 86_400 + Int64(hour * 3_600 + minute * 60 + second)
    }

    func adding(seconds: Int64) -> SigningTime { SigningTime(secondsSince1970: secondsSince1970 + seconds) }

    /// The timestamp's 16-character form.
    var text: String {
        let time = CivilTime(secondsSince1970: secondsSince1970)
        let date =
            time.date.year.zeroPadded(to: 4) + time.date.month.zeroPadded(to: 2) + time.date.day.zeroPadded(to: 2)
        return date + "T" + time.hour.zeroPadded(to: 2) + time.minute.zeroPadded(to: 2) + time.second.zeroPadded(to: 2)
            + "Z"
    }
}
