import Testing

@testable import Policies

/// Parsing of dates and IP addresses.
struct FormatTests {
    @Test(arguments: [
        ("1970-01-01", 0), ("1970-01-01T00:00Z", 0), ("2000-02-29T23:59:59Z", 951_868_799_000),
        ("2026-12-23T01:40:00.25Z", 1_797_990_000_250),
        ("2026-12-23T01:40:00.123456Z", 1_797_990_000_123), ("2026-12-23T01:40:00+01:30", 1_797_984_600_000),
        ("2026-12-23T01:40:00-0100", 1_797_993_600_000),
        ("0", 0), ("-5", -5_000), ("1797990000", 1_797_990_000_000),
    ])
    func `valid dates are parsed`(text: String, milliseconds: Int64) {
        #expect(PolicyDate.milliseconds(text) == milliseconds)
    }

    @Test(arguments: [
        "", "2026-12", "2026-00-01", "2026-13-01", "2026-02-29", "2100-02-29", "2026-12-32", "2026-12-23T",
        "2026-12-23T01:40", "2026-12-23T24:00Z",
        "2026-12-23T01:60Z", "2026-12-23T01:40:60Z", "2026-12-23T01:40:00.Z", "2026-12-23T01:40:00ZZ",
        "2026-12-23T01:40:00+1",
        "2026-12-23 01:40:00Z",
        "26-12-23", "99999999999999999999", "2026-12-23Z",
    ])
    func `invalid dates are refused`(_ text: String) { #expect(PolicyDate.milliseconds(text) == nil) }
}
