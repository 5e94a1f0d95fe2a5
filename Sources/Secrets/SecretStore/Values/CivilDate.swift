/// A day of the Gregorian calendar. Counted here, because the system's answer depends on its time zone files, and all nodes must agree.
package struct CivilDate: Sendable {
    package let year: Int
    /// 1 to 12.
    package let month: Int
    /// 1 to 31.
    package let day: Int

    /// Works in 400-year cycles that begin on a first of March, so that a leap day is the last day of its year.
    package init(daysSince1970: Int64) {
        let daysPerCycle: Int64 = 146_097
        let shifted = daysSince1970 + 719_468
        let cycle = (shifted >= 0 ? shifted : shifted - daysPerCycle + 1) / daysPerCycle
        let dayOfCycle = Int(shifted - cycle * daysPerCycle)
        let yearOfCycle = (dayOfCycle - dayOfCycle / 1_460 + dayOfCycle / 36_524 - dayOfCycle / 146_096) / 365
        let dayOfYear = dayOfCycle - (365 * yearOfCycle + yearOfCycle / 4 - yearOfCycle / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        year = yearOfCycle + Int(cycle) * 400 + (month <= 2 ? 1 : 0)
        day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
    }
}
