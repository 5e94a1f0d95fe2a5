import CommandLine
import Testing

@Suite struct MomentTests {
    /// 2026-01-31T12:00:00Z
    private static let noon: Int64 = 1_769_860_800_000

    private func millisecondsAfterNoon(_ text: String) throws -> Int64 {
        let moment = try Moment(text)
        let time = moment.millisecondsSince1970(now: Self.noon)
        #expect(try Moment(moment.canonicalText).millisecondsSince1970(now: Self.noon) == time)
        return time - Self.noon
    }

    @Test(arguments: [
        // Conclave
        "2026-01-31T12:00:00.000Z", "2026-01-31T12:00:00Z", "2026-01-31T12:00Z", "2026-01-31T12:00 UTC",
        "20260131T120000Z", "1769860800", "1769860800000", "Sat, 31 Jan 2026 12:00:00 GMT",
        // date
        "Sat Jan 31 12:00:00 UTC 2026", "Sat Jan 31 01:00:00 PM CET 2026", "Sat 31 Jan 12:00:00 GMT 2026",
        "Sat 31 Jan 2026 07:00:00 AM EST", "Sun Feb  1 12:00:00 AM +12 2026", "Sat Jan 31 17:45:00 +0545 2026",
        "2026-01-31T13:00:00,000000000+01:00", "2026-01-31T13+01:00", "2026-01-31 08:30:00-03:30", "@1769860800",
        // PostgreSQL and journald
        "2026-01-31 13:00:00.000307+01", "2026-01-31 13:00:00.000 CET", "Sat Jan 31 13:00:00.0001 2026 CET",
        "2026-01-31T13:00:00+0100", "Sat 2026-01-31 21:00:00 JST", "1769860800.000123", "1769860800000123",
        // Java, JavaScript and Go
        "2026-01-31T13:00:00+01:00[Europe/Paris]", "Sat Jan 31 2026 13:00:00 GMT+0100 (Central European Standard Time)",
        "2026-01-31 13:00:00 +0100 CET", "2026-01-31 12:00:00 +0000 UTC", "2026-01-31 04:00:00 -0800 PST",
        // Lenient forms that releases have accepted
        "2026-1-31T12:0:0Z", "2026-01-31T13:00:00+1", "2026-01-31T13:00:30+01:00:30", "2026-01-31T13:00:00GMT+1",
        "2026-01-31T24:00:00+12:00", "2026-01-31T11:59:60Z", " 2026-01-31t12:00:00.z\n",
    ])
    func spellingsOfOneTimeAgree(text: String) throws {
        #expect(try millisecondsAfterNoon(text) == 0)
    }

    @Test(arguments: [
        ("today", -43_200_000), ("2026-01-31", -43_200_000), ("31 Jan 2026", -43_200_000), ("Yesterday", -129_600_000),
        ("20s ago", -20_000), ("10min", -600_000), ("2026-01-31T12:00:00.7169Z", 716), ("1769860800.5", 500),
    ])
    func daysAgesAndFractions(text: String, expected: Int64) throws {
        #expect(try millisecondsAfterNoon(text) == expected)
    }

    @Test(arguments: [
        (
            "does not exist",
            ["2026-02-30T00:00:00Z", "2026-02-29", "2026-13-01", "2026-01-31T24:01Z", "Fri 2026-01-31"]
        ),
        ("no time zone", ["2026-01-31 12:00:00", "20260131T120000", "31 Jan 2026, 12:00:00", "Jan 31 12:00:00 2026"]),
        ("ambiguous", ["Sat Jan 31 12:00:00 IST 2026", "2026-01-31 12:00:00 CST", "2026-01-31 12:00 local"]),
        ("minutes or months", ["1M", "1M ago"]),
        ("text after", ["2026-01-31T12:00:00Z yesterday", "2026-01-31 12:00:00 +0000 CET", "2026-01-31T01:00Z PM"]),
        ("no year", ["Jan 31 12:00:00"]),
        ("is not a time", ["", "10", "0m", "26-12-30T09:00:00Z", "01/02/2026 12:00:00 UTC", "2026-01-31 13:00 PM Z"]),
        ("is not a time", ["2026-01-31T12:00:00Z+01:00", "2026-01-31T12:00Z - 1h", "2026-01-31T12:00+24:00"]),
        ("is not a time", ["2026-01-31T12:9223372036854775807Z", "@9223372036854775807", "2026-01-31T12:00.5Z"]),
    ])
    func refusalsNameTheCause(cause: String, texts: [String]) {
        for text in texts {
            let error = #expect(throws: InvalidValue.self, "\(text)") { try Moment(text) }
            #expect(error?.reason.contains(cause) == true, "\(text)")
        }
    }
}

@Suite struct DurationTextTests {
    @Test(arguments: ["90m", "1h30m", "1H 30MIN", "+90m", "0w0d1h30m0s", "90min", " 1 hour 30 minutes ", "5400 s"])
    func spellingsOfOneDurationAgree(text: String) throws { #expect(try DurationText(text)?.seconds == 5_400) }

    @Test(arguments: ["", "5", "m", "-5m", "1.5h", "5ms", "1 month", "1y", "30m1h", "1m1m", "9223372036854775807w"])
    func otherTextsAreRefused(text: String) throws { #expect(try DurationText(text) == nil) }

    @Test(arguments: [1, 59, 60, 5_400, 86_400, 604_800, 172_800_001] as [Int64])
    func printedDurationsParse(seconds: Int64) throws {
        #expect(try DurationText(DurationText.text(seconds))?.seconds == seconds)
    }

    @Test(arguments: ["3M", "3 M", "1H3M"])
    func upperCaseMIsRefused(text: String) {
        let error = #expect(throws: InvalidValue.self) { try DurationText(text) }
        #expect(error?.reason.hasSuffix("3m for minutes, or 90d for months") == true)
    }

    @Test func countedUnitsTakeDurations() {
        let days = ["7", "2w", "240h", "200h", "6", "5w", "10M"].map { try? SettingParser.days(in: 7...30)($0) }
        #expect(days == [7, 14, 10, nil, nil, nil, nil])
        #expect(["0", "0s", "1m", "2m"].map { try? SettingParser.seconds(in: 0...60)($0) } == [0, 0, 60, nil])
    }
}

@Suite struct NameSelectionTests {
    @Test(arguments: ["shop/", "ssm:/shop/", "/"], ["", "*"])
    func folderSpellingsAgree(folder: String, suffix: String) throws {
        #expect(NameSelection(folder + suffix).folderText == folder)
        #expect(NameSelection(folder + suffix).patternText == folder + "*")
        #expect(try NameSelection(prefix: folder + suffix).text == folder)
    }

    @Test(arguments: [
        ("shop/", true, true), ("/shop/", false, true), ("ssm:/shop/", false, true), ("ssm:shop/", false, true),
        ("SHOP/", false, false), ("", true, true),
    ])
    func prefixesSelectKinds(text: String, selectsSecret: Bool, selectsParameter: Bool) {
        #expect(NameSelection(text).isPrefix(ofSecret: "shop/a") == selectsSecret)
        #expect(NameSelection(text).isPrefix(ofParameter: "/shop/a") == selectsParameter)
    }

    @Test(arguments: ["a/,b/", "*/db", "a?", "a/**"])
    func listsAndPatternsAreNoPrefixes(text: String) {
        #expect(throws: CommandFailure.self) { try NameSelection(prefix: text) }
    }
}
