/// A moment in the proleptic Gregorian calendar, UTC.
package struct UTCTime {
    package let millisecondsSince1970: Int64

    package init(millisecondsSince1970: Int64) { self.millisecondsSince1970 = millisecondsSince1970 }

    package var secondsSince1970: Int64 { millisecondsSince1970 / 1_000 }

    /// RFC 3339, for example `2026-01-31T23:59:59.123Z`.
    package var text: String {
        let time = CivilTime(secondsSince1970: millisecondsSince1970 / 1000)
        let date =
            "\(time.date.year.zeroPadded(to: 4))-\(time.date.month.zeroPadded(to: 2))-\(time.date.day.zeroPadded(to: 2))"
        let timeOfDay =
            "\(time.hour.zeroPadded(to: 2)):\(time.minute.zeroPadded(to: 2)):\(time.second.zeroPadded(to: 2))"
        return "\(date)T\(timeOfDay).\(Int(millisecondsSince1970 % 1000).zeroPadded(to: 3))Z"
    }
}

extension UTCTime {
    /// Parses an RFC 3339 time, with `Z` or an offset, which may lack its colon. Drops digits beyond milliseconds.
    package init?(rfc3339 text: String) {
        let bytes = text.uppercased().utf8
        let pattern = "####-##-##T##:##:##"
        guard var seconds = DateFields(bytes.prefix(pattern.utf8.count), pattern: pattern)?.secondsSince1970() else {
            return nil
        }
        var zone = bytes.dropFirst(pattern.utf8.count)
        var milliseconds: Int64 = 0
        if zone.first == UInt8(ascii: ".") {
            let digits = zone.dropFirst().prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            for (digit, weight) in zip(digits, [100, 10, 1] as [Int64]) {
                milliseconds += Int64(digit - UInt8(ascii: "0")) * weight
            }
            zone = zone.dropFirst(1 + digits.count)
        }
        if !zone.elementsEqual("Z".utf8) {
            let digits = zone.dropFirst()
            guard zone.first == UInt8(ascii: "+") || zone.first == UInt8(ascii: "-"),
                let offset = (DateFields(digits, pattern: "##:##") ?? DateFields(digits, pattern: "##|##"))?.numbers,
                offset[0] < 24, offset[1] < 60
            else { return nil }
            seconds += Int64(offset[0] * 3_600 + offset[1] * 60) * (zone.first == UInt8(ascii: "+") ? -1 : 1)
        }
        self.init(millisecondsSince1970: seconds * 1_000 + milliseconds)
    }
}
