import Encodings
import Testing

struct CivilDateTests {
    private func parts(_ date: CivilDate) -> [Int] { [date.year, date.month, date.day] }

    @Test(
        arguments: [
            ([1, 1, 1], -719_162), ([1900, 2, 28], -25_509), ([1900, 3, 1], -25_508), ([1969, 12, 31], -1),
            ([1970, 1, 1], 0),
            ([2000, 2, 29], 11_016), ([2024, 2, 29], 19_782), ([2100, 3, 1], 47_541), ([9999, 12, 31], 2_932_896),
        ] as [([Int], Int64)])
    func `boundary dates convert to and from day numbers`(date: [Int], days: Int64) {
        #expect(CivilDate(year: date[0], month: date[1], day: date[2])?.daysSince1970 == days)
        #expect(parts(CivilDate(daysSince1970: days)) == date)
    }

    @Test(arguments: [
        [1900, 2, 29], [2023, 2, 29], [2100, 2, 29], [2024, 2, 30], [2024, 4, 31], [2024, 1, 32], [2024, 1, 0],
        [2024, 0, 1], [2024, 13, 1],
    ])
    func `a day that does not exist is refused`(date: [Int]) {
        #expect(CivilDate(year: date[0], month: date[1], day: date[2]) == nil)
    }

    @Test func `every day of four centuries round-trips`() {
        let wrong = (Int64(-25_567)..<120_530).first { days in
            let date = CivilDate(daysSince1970: days)
            return CivilDate(year: date.year, month: date.month, day: date.day)?.daysSince1970 != days
        }
        #expect(wrong == nil)
    }

    @Test func `the second before 1970 is the last of its day`() {
        let time = CivilTime(secondsSince1970: -1)
        #expect(parts(time.date) == [1969, 12, 31])
        #expect([time.hour, time.minute, time.second] == [23, 59, 59])
    }

    @Test func `times are formatted as RFC 3339`() {
        #expect(UTCTime(millisecondsSince1970: 0).text == "1970-01-01T00:00:00.000Z")
        #expect(UTCTime(millisecondsSince1970: 951_868_799_007).text == "2000-02-29T23:59:59.007Z")
    }
}
