import Foundation
import Testing

@testable import Rotation

@testable import Secrets

@testable import State

struct ScheduleTests {
    /// 2027-12-30T10:30Z, a Thursday before a leap year.
    private static let start = Timestamp(millisecondsSince1970: 1_830_162_600_000)

    /// The expected dates were computed independently, with the recurrence rules of Python's dateutil.
    static let windows = """
        cron(0 0 * * ? *)           | 2027-12-31T00 2028-01-01T00 2028-01-02T00
        cron(0 10 * * ? *)          | 2027-12-31T10 2028-01-01T10 2028-01-02T10
        cron(0 11 * * ? *)          | 2027-12-30T11 2027-12-31T11 2028-01-01T11
        cron(0 23 * * ? *)          | 2027-12-30T23 2027-12-31T23 2028-01-01T23
        cron(0 8/8 * * ? *)         | 2027-12-30T16 2027-12-31T08 2027-12-31T16
        cron(0 /8 * * ? *)          | 2027-12-30T16 2027-12-31T00 2027-12-31T08
        cron(0 */6 * * ? *)         | 2027-12-30T12 2027-12-30T18 2027-12-31T00
        cron(0 2/10 * * ? *)        | 2027-12-30T12 2027-12-30T22 2027-12-31T02
        cron(0 0/4 * * ? *)         | 2027-12-30T12 2027-12-30T16 2027-12-30T20
        cron(0 6,18 * * ? *)        | 2027-12-30T18 2027-12-31T06 2027-12-31T18
        cron(0 4-20/8 * * ? *)      | 2027-12-30T12 2027-12-30T20 2027-12-31T04
        cron(0 20-4/4 * * ? *)      | 2027-12-30T20 2027-12-31T00 2027-12-31T04
        cron(0 7 ? * * *)           | 2027-12-31T07 2028-01-01T07 2028-01-02T07
        cron(0 8 1 * ? *)           | 2028-01-01T08 2028-02-01T08 2028-03-01T08
        cron(0 8 1,15 * ? *)        | 2028-01-01T08 2028-01-15T08 2028-02-01T08
        cron(0 8 28 * ? *)          | 2028-01-28T08 2028-02-28T08 2028-03-28T08
        cron(0 8 29 * ? *)          | 2028-01-29T08 2028-02-29T08 2028-03-29T08
        cron(0 8 30 * ? *)          | 2028-01-30T08 2028-03-30T08 2028-04-30T08
        cron(0 8 31 * ? *)          | 2027-12-31T08 2028-01-31T08 2028-03-31T08
        cron(0 8 L * ? *)           | 2027-12-31T08 2028-01-31T08 2028-02-29T08
        cron(0 8 1-2 * ? *)         | 2028-01-01T08 2028-01-02T08 2028-02-01T08
        cron(0 8 1/10 * ? *)        | 2027-12-31T08 2028-01-01T08 2028-01-11T08
        cron(0 8 */15 * ? *)        | 2027-12-31T08 2028-01-01T08 2028-01-16T08
        cron(0 8 30-1 * ? *)        | 2027-12-31T08 2028-01-01T08 2028-01-30T08
        cron(0 17 29 2 ? *)         | 2028-02-29T17 2032-02-29T17 2036-02-29T17
        cron(0 17 29 FEB ? *)       | 2028-02-29T17 2032-02-29T17 2036-02-29T17
        cron(0 17 L 2 ? *)          | 2028-02-29T17 2029-02-28T17 2030-02-28T17
        cron(0 17 28 2 ? *)         | 2028-02-28T17 2029-02-28T17 2030-02-28T17
        cron(0 17 L 4,6 ? *)        | 2028-04-30T17 2028-06-30T17 2029-04-30T17
        cron(0 17 31 2-5 ? *)       | 2028-03-31T17 2028-05-31T17 2029-03-31T17
        cron(0 17 1 1/3 ? *)        | 2028-01-01T17 2028-04-01T17 2028-07-01T17
        cron(0 17 1 JAN ? *)        | 2028-01-01T17 2029-01-01T17 2030-01-01T17
        cron(0 17 31 DEC ? *)       | 2027-12-31T17 2028-12-31T17 2029-12-31T17
        cron(0 17 15 NOV-FEB ? *)   | 2028-01-15T17 2028-02-15T17 2028-11-15T17
        cron(0 17 L */6 ? *)        | 2028-01-31T17 2028-07-31T17 2029-01-31T17
        cron(0 17 1 mar,sep ? *)    | 2028-03-01T17 2028-09-01T17 2029-03-01T17
        cron(0 18 ? * SAT *)        | 2028-01-01T18 2028-01-08T18 2028-01-15T18
        cron(0 18 ? * 1 *)          | 2028-01-02T18 2028-01-09T18 2028-01-16T18
        cron(0 18 ? * 7 *)          | 2028-01-01T18 2028-01-08T18 2028-01-15T18
        cron(0 18 ? * THU *)        | 2027-12-30T18 2028-01-06T18 2028-01-13T18
        cron(0 18 ? * MON-FRI *)    | 2027-12-30T18 2027-12-31T18 2028-01-03T18
        cron(0 18 ? * SAT-MON *)    | 2028-01-01T18 2028-01-02T18 2028-01-03T18
        cron(0 18 ? * TUE,FRI *)    | 2027-12-31T18 2028-01-04T18 2028-01-07T18
        cron(0 18 ? * 2/2 *)        | 2027-12-31T18 2028-01-03T18 2028-01-05T18
        cron(0 18 ? * L *)          | 2028-01-01T18 2028-01-08T18 2028-01-15T18
        cron(0 18 ? * SUNL *)       | 2028-01-30T18 2028-02-27T18 2028-03-26T18
        cron(0 18 ? * 6L *)         | 2027-12-31T18 2028-01-28T18 2028-02-25T18
        cron(0 18 ? * TUEL *)       | 2028-01-25T18 2028-02-29T18 2028-03-28T18
        cron(0 18 ? * SUN#1 *)      | 2028-01-02T18 2028-02-06T18 2028-03-05T18
        cron(0 18 ? * 3#2 *)        | 2028-01-11T18 2028-02-08T18 2028-03-14T18
        cron(0 18 ? * WED#3 *)      | 2028-01-19T18 2028-02-16T18 2028-03-15T18
        cron(0 18 ? * MON#4 *)      | 2028-01-24T18 2028-02-28T18 2028-03-27T18
        cron(0 18 ? * THU#5 *)      | 2027-12-30T18 2028-03-30T18 2028-06-29T18
        cron(0 1 ? 1/3 SUN#1 *)     | 2028-01-02T01 2028-04-02T01 2028-07-02T01
        cron(0 1 ? FEB TUE#5 *)     | 2028-02-29T01 2056-02-29T01 2084-02-29T01
        cron(0 1 ? 2 SUN#5 *)       | 2032-02-29T01 2060-02-29T01 2088-02-29T01
        cron(0 1 ? 2 TUEL *)        | 2028-02-29T01 2029-02-27T01 2030-02-26T01
        cron(0 17 SUNL * ? *)       | 2028-01-30T17 2028-02-27T17 2028-03-26T17
        rate(1 day)                 | 2027-12-31T00 2028-01-01T00 2028-01-02T00
        rate(7 days)                | 2028-01-06T00 2028-01-13T00 2028-01-20T00
        rate(30 days)               | 2028-01-29T00 2028-02-28T00 2028-03-29T00
        rate(61 days)               | 2028-02-29T00 2028-04-30T00 2028-06-30T00
        rate(365 days)              | 2028-12-29T00 2029-12-29T00 2030-12-29T00
        rate(1000 days)             | 2030-09-25T00 2033-06-21T00 2036-03-17T00
        rate(4 hours)               | 2027-12-30T12 2027-12-30T16 2027-12-30T20
        rate(5 hours)               | 2027-12-30T15 2027-12-30T20 2027-12-31T00
        rate(12 hours)              | 2027-12-30T12 2027-12-31T00 2027-12-31T12
        rate(24 hours)              | 2027-12-31T00 2028-01-01T00 2028-01-02T00
        rate(36 hours)              | 2027-12-31T22 2028-01-02T10 2028-01-03T22
        """

    static let refusals = """
        cron(0 8 * * ?)             |     | six fields
        cron()                      |     | six fields
        cron(30 8 * * ? *)          |     | Minutes
        cron(0 8 * * ? 2030)        |     | Year
        cron(0 8 * * * *)           |     | Exactly one
        cron(0 8 ? * ? *)           |     | Exactly one
        cron(0 24 * * ? *)          |     | Hours must be
        cron(0 8, * * ? *)          |     | Hours must be
        cron(0 8- * * ? *)          |     | Hours must be
        cron(0 8/0 * * ? *)         |     | step of Hours
        cron(0 * * * ? *)           |     | 4 hours apart
        cron(0 1,4 * * ? *)         |     | 4 hours apart
        cron(0 8 0 * ? *)           |     | Day-of-month
        cron(0 8 15W * ? *)         |     | Day-of-month
        cron(0 8 1 13 ? *)          |     | Month must be
        cron(0 8 ? * 0 *)           |     | Day-of-week
        cron(0 8 ? * SUN#6 *)       |     | after #
        cron(0 8 30 2 ? *)          |     | No year
        rate(3 hours)               |     | from 4 hours
        rate(0 days)                |     | from 4 hours
        rate(1001 days)             |     | to 1000 days
        rate(300 minutes)           |     | hours or days
        rate(99999999999 days)      |     | Write it like
        rate(10days)                |     | Write it like
        daily                       |     | Write it like
        rate(1 day)                 | 0h  | at least 1h
        rate(1 day)                 | 25h | must not extend
        rate(4 hours)               | 5h  | must not extend
        cron(0 22 * * ? *)          | 3h  | must not extend
        cron(0 0,6 * * ? *)         | 7h  | must not extend
        """

    private func cells(_ row: Substring) -> [String] {
        row.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
    }

    private func text(_ time: Timestamp) -> String {
        Date(timeIntervalSince1970: Double(time.millisecondsSince1970 / 1_000)).ISO8601Format()
    }

    @Test(arguments: windows.split(separator: "\n"))
    func `a schedule yields the expected next three windows`(_ row: Substring) throws {
        let schedule = try RotationSchedule(RotationRules(expression: cells(row)[0]))
        let starts = sequence(first: Self.start) { schedule.window(after: $0).lowerBound }.dropFirst().prefix(3)
        #expect(starts.map(text) == cells(row)[1].split(separator: " ").map { "\($0):00:00Z" })
    }

    @Test(arguments: refusals.split(separator: "\n"))
    func `an invalid schedule is refused with a reason`(_ row: Substring) {
        let cells = cells(row)
        let error = #expect(throws: ScheduleError.self) {
            try RotationSchedule(RotationRules(expression: cells[0], duration: cells[1].nonEmpty))
        }
        #expect(error?.reason.contains(cells[2]) == true)
    }

    @Test func `a window ends with its day, its hour or its duration`() throws {
        func end(_ rules: RotationRules) throws -> String {
            text(try RotationSchedule(rules).window(after: Self.start).upperBound)
        }
        #expect(try end(RotationRules(days: 2)) == "2028-01-01T23:59:59Z")
        #expect(try end(RotationRules(days: 2, duration: "3h")) == "2028-01-01T02:59:59Z")
        #expect(try end(RotationRules(expression: "rate(4 hours)")) == "2027-12-30T12:59:59Z")
        #expect(try end(RotationRules(expression: "cron(0 16 * * ? *)")) == "2027-12-30T23:59:59Z")
        #expect(try end(RotationRules(expression: "cron(0 8/8 * * ? *)")) == "2027-12-30T16:59:59Z")
    }
}
