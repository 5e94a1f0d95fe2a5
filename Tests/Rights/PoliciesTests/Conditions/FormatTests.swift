import SeededRandom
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

    @Test(arguments: [
        ("1.2.3.4", "1.2.3.4/32"), ("1.2.3.4/8", "1.0.0.0/8"), ("::ffff:1.2.3.4", "1.2.3.4"),
        ("::ffff:102:304", "1.2.3.4"),
        ("::ffff:1.2.0.0/112", "1.2.0.0/16"),
        ("::", "0:0:0:0:0:0:0:0"), ("1::", "1:0:0:0:0:0:0:0"), ("::1", "0:0:0:0:0:0:0:1"), ("1::8", "1:0:0:0:0:0:0:8"),
        ("2001:DB8::A", "2001:db8:0:0:0:0:0:a"),
        ("64:ff9b::1.2.3.4", "64:ff9b:0:0:0:0:102:304"), ("2001:db8::1/32", "2001:db8::/32"),
    ])
    func `different spellings of an address are equal`(text: String, other: String) throws {
        #expect(try #require(Network(text)) == #require(Network(other)))
    }

    @Test(arguments: [
        "", "1.2.3", "1.2.3.4.5", "1.2.3.256", "1.2.3.04", "1.2.3.", ".1.2.3", "1..2.3", "1.2.3.4/", "1.2.3.4/33",
        "1.2.3.4/-1", "1.2.3.4/8/8",
        "1.2.3.4 ", "a.b.c.d",
        ":", ":::", ":1", "1:", "1:2:3:4:5:6:7", "1:2:3:4:5:6:7:8:9", "1::2::3", "1:2:3:4::5:6:7:8", "12345::", "g::",
        "::1.2.3", "1.2.3.4::",
        "::/129", "::1%eth0",
    ])
    func `invalid addresses are refused`(_ text: String) { #expect(Network(text) == nil) }

    @Test func `a network contains the addresses that share its prefix`() throws {
        var generator = SplitMix(seed: 7)
        for _ in 0..<500 {
            let left = UInt32.random(in: 0...UInt32.max, using: &generator)
            let right = UInt32.random(in: 0...UInt32.max, using: &generator)
            let bits = Int.random(in: 0...32, using: &generator)
            // About half of the addresses share the prefix, so that both results occur.
            let address = Bool.random(using: &generator) ? right : left ^ (right >> UInt32(min(bits, 31)))
            func text(_ value: UInt32) -> String {
                "\(value >> 24).\(value >> 16 & 255).\(value >> 8 & 255).\(value & 255)"
            }
            let network = try #require(Network("\(text(left))/\(bits)"))
            let single = try #require(Network(text(address)))
            #expect(
                network.contains(single) == (bits == 0 || (left ^ address) >> (32 - UInt32(bits)) == 0),
                "\(text(left))/\(bits) and \(text(address))")
        }
    }
}
