/// A moment in the proleptic Gregorian calendar, UTC.
package struct UTCTime {
    package let millisecondsSince1970: Int64

    package init(millisecondsSince1970: Int64) { self.millisecondsSince1970 = millisecondsSince1970 }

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
