/// A date in the Gregorian calendar. Computed here because the system's result depends on its time zone files, and all
/// nodes must agree.
///
/// The arithmetic works in 400-year cycles that begin on a first of March, so that a leap day is the last day of its
/// year.
package struct CivilDate: Sendable {
    private static let daysPerCycle: Int64 = 146_097
    /// The number of days from 1 March of the year 0 to 1 January 1970.
    private static let daysBefore1970: Int64 = 719_468

    package let year: Int
    /// 1 to 12.
    package let month: Int
    /// 1 to 31.
    package let day: Int

    /// Returns nil for an invalid date.
    package init?(year: Int, month: Int, day: Int) {
        guard 1...12 ~= month, 1...Self.dayCount(year: year, month: month) ~= day else { return nil }
        self.year = year
        self.month = month
        self.day = day
    }

    package init(daysSince1970: Int64) {
        let daysSinceYearZero = daysSince1970 + Self.daysBefore1970
        let cycle = daysSinceYearZero.flooredQuotient(by: Self.daysPerCycle)
        let dayOfCycle = Int(daysSinceYearZero - cycle * Self.daysPerCycle)
        let yearOfCycle = (dayOfCycle - dayOfCycle / 1_460 + dayOfCycle / 36_524 - dayOfCycle / 146_096) / 365
        let dayOfYear = dayOfCycle - (365 * yearOfCycle + yearOfCycle / 4 - yearOfCycle / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        year = yearOfCycle + Int(cycle) * 400 + (month <= 2 ? 1 : 0)
        day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
    }

    package var daysSince1970: Int64 {
        let marchYear = Int64(month > 2 ? year : year - 1)
        let cycle = marchYear.flooredQuotient(by: 400)
        let yearOfCycle = marchYear - cycle * 400
        let dayOfYear = Int64((153 * ((month + 9) % 12) + 2) / 5 + day - 1)
        let dayOfCycle = 365 * yearOfCycle + yearOfCycle / 4 - yearOfCycle / 100 + dayOfYear
        return cycle * Self.daysPerCycle + dayOfCycle - Self.daysBefore1970
    }

    private static func dayCount(year: Int, month: Int) -> Int {
        switch month {
        case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }
}

/// A Gregorian date and time in UTC, to the second.
package struct CivilTime: Sendable {
    package let daysSince1970: Int64
    package let date: CivilDate
    package let hour: Int
    package let minute: Int
    package let second: Int

    package init(secondsSince1970: Int64) {
        daysSince1970 = secondsSince1970.flooredQuotient(by: 86_400)
        date = CivilDate(daysSince1970: daysSince1970)
        let secondOfDay = Int(secondsSince1970 - daysSince1970 * 86_400)
        hour = secondOfDay / 3_600
        minute = secondOfDay / 60 % 60
        second = secondOfDay % 60
    }
}

extension Int64 {
    /// Division that rounds towards minus infinity.
    fileprivate func flooredQuotient(by divisor: Int64) -> Int64 {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? quotient - 1 : quotient
    }
}
