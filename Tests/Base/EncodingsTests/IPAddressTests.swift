import Encodings
import Testing

/// Stored policies contain these texts. If one changed its meaning, nodes of two releases would decide differently, and
/// a Deny could stop applying.
struct IPAddressTests {
    private static let spellings: [(String, String)] = [
        ("1.2.3.4", "1.2.3.4/32"), ("1.2.3.4/8", "1.0.0.0/8"), ("1.2.3.4/008", "1.0.0.0/8"), ("1.2.3.4/0", "0.0.0.0/0"),
        ("::ffff:1.2.3.4", "1.2.3.4"), ("::FFFF:102:304", "1.2.3.4"), ("0:0:0:0:0:ffff:1.2.3.4", "1.2.3.4"),
        ("::ffff:1.2.0.0/112", "1.2.0.0/16"), ("::ffff:0:0/96", "0.0.0.0/0"), ("::ffff:1.2.3.4/32", "::/32"),
        ("::", "0:0:0:0:0:0:0:0"), ("1::", "1:0:0:0:0:0:0:0"), ("::1", "0:0:0:0:0:0:0:1"), ("1::8", "1:0:0:0:0:0:0:8"),
        ("1:2:3:4:5:6:7::", "1:2:3:4:5:6:7:0"), ("::2:3:4:5:6:7:8", "0:2:3:4:5:6:7:8"), ("0001::00a", "1::a"),
        ("2001:DB8::A", "2001:db8:0:0:0:0:0:a"), ("2001:db8::1/32", "2001:db8::/32"), ("::1/128", "::1"),
        ("64:ff9b::1.2.3.4", "64:ff9b:0:0:0:0:102:304"), ("::1.2.3.4", "::102:304"),
        ("1:2:3:4:5:6:1.2.3.4", "1:2:3:4:5:6:102:304"), ("1:2:3:4:5::1.2.3.4", "1:2:3:4:5:0:102:304"),
    ]

    private static let invalidTexts: [String] = [
        "", "1", "1.2", "1.2.3", "1.2.3.4.5", "1.2.3.256", "1.2.3.", ".1.2.3", "1..2.3", "a.b.c.d", "1.2.3.4.",
        "1.2.3.04", "01.2.3.4", "1.2.3.00", "0x1.2.3.4", "16909060", "+1.2.3.4", "1.2.3.\u{664}", "1.2.3.4:80",
        "1.2.3.4 ", " 1.2.3.4", "1.2.3.4\n", "1.2.3.4\0", "1.2.3.4\0x", "1.2.3.4\0/8", "::1\0", "1.2.3.4/8\0",
        "1.2.3.4/", "/8", "1.2.3.4/33", "1.2.3.4/-1", "1.2.3.4/-0", "1.2.3.4/+8", "1.2.3.4/ 8", "1.2.3.4/8/8",
        "1.2.3.4/255.0.0.0", "1.2.3.4/99999999999999999999", "::/129", "::ffff:1.2.3.4/129",
        ":", ":::", ":1", "1:", "::1:", ":1::", "1:::2", "1::2::3", "12345::", "00001::", "g::", "[::1]", "::1 ",
        "1:2:3:4:5:6:7", "1:2:3:4:5:6:7:8:9", "1:2:3:4::5:6:7:8", "1:2:3:4:5:6:7:8::", "::1:2:3:4:5:6:7:8",
        "::1.2.3", "1.2.3.4::", "::1.2.3.4:5", "::ffff:1.2.3.04", "::ffff:01.2.3.4", "1:2:3:4:5:6::1.2.3.4",
        "1:2:3:4:5:1.2.3.4", "1:2:3:4:5:6:7:1.2.3.4", "::1%eth0", "fe80::1%1", "fe80::1%eth0/64",
    ]

    private static let memberships: [(String, String, Bool)] = [
        ("10.0.0.0/8", "::ffff:10.1.2.3", true), ("::ffff:10.0.0.0/104", "10.1.2.3", true),
        ("10.0.0.0/8", "::10.1.2.3", false), ("10.0.0.0/8", "64:ff9b::10.1.2.3", false),
        ("0.0.0.0/0", "255.255.255.255", true), ("0.0.0.0/0", "::1", false), ("::/0", "ffff::1", true),
        ("::/0", "1.2.3.4", false), ("::ffff:0:0/95", "1.2.3.4", false), ("fe80::/10", "febf::1", true),
        ("fe80::/10", "fec0::1", false),
    ]

    @Test(arguments: spellings)
    func `different spellings of a network are equal`(text: String, other: String) throws {
        let network = try #require(IPNetwork(text))
        #expect(network == IPNetwork(other))
    }

    @Test(arguments: invalidTexts)
    func `invalid texts are refused`(text: String) { #expect(IPNetwork(text) == nil && IPAddress(text) == nil) }

    @Test(arguments: memberships)
    func `a network contains only addresses of its family`(network: String, address: String, isInside: Bool) throws {
        let parsed = try #require(IPAddress(address))
        #expect(IPNetwork(network)?.contains(parsed) == isInside)
    }

    @Test(arguments: 0...32)
    func `a network contains the addresses that share its prefix`(length: Int) throws {
        let network = try #require(IPNetwork("192.0.2.85/\(length)"))
        #expect(network.isV4 && network.prefixLength == length)
        for position in 0..<32 {
            let flippedBit: UInt32 = 0x8000_0000 >> position
            #expect(network.contains(IPAddress(v4: 0xC000_0255 ^ flippedBit)) == (position >= length))
        }
    }

    @Test func `an address has no prefix length`() { #expect(IPAddress("127.0.0.1/32") == nil) }

    @Test func `loopback addresses are recognized`() {
        for text in ["127.0.0.1", "127.255.255.255", "::1", "::ffff:127.0.0.1"] {
            #expect(IPAddress(text)?.isLoopback == true)
        }
        for text in ["126.255.255.255", "128.0.0.0", "0.0.0.1", "::", "::127.0.0.1", "1::ffff:127.0.0.1"] {
            #expect(IPAddress(text)?.isLoopback == false)
        }
    }
}
