import Testing

@testable import HTTPClient

@testable import Runner

/// These tests resolve no names and open no connections.
struct AllowedHostsTests {
    @Test(arguments: [
        ("one.example", true), ("ONE.example:8", true), ("sub.one.example", false), ("one.example.evil.example", false),
        ("two.example:8443", true), ("two.example", false), ("a.b.three.example", true), ("three.example", false),
        ("notthree.example", false),
        ("[::1]:9", true), ("127.0.0.1", false), ("[::ffff:127.0.0.1]", false),
    ])
    func hostsAreMatchedAsAWhole(host: String, isAllowed: Bool) throws {
        let entries = try ["One.example", "two.example:8443", "*.three.example", "[::1]", "*.0.1"].map(
            AllowedHosts.Entry.parse)
        let address = try #require(HTTPSURL("https://" + host)).endpoint.address
        #expect(AllowedHosts(entries: entries).allows(address) == isAllowed)
        #expect(!AllowedHosts(entries: []).allows(address))
    }

    @Test(arguments: [
        "0.0.0.0", "::", "::127.0.0.1", "169.254.169.254", "::ffff:169.254.169.254", "64:ff9b::a9fe:a9fe", "fe80::1",
        "fe80::1%eth0", "febf::1",
        "224.0.0.1", "255.255.255.255", "ff02::1", "fd00:ec2::254", "100.100.100.200", "",
    ])
    func reservedAddressesAreNeverAllowed(address: String) {
        #expect(
            !AllowedHosts.canConnect(address, for: "one.example") && !AllowedHosts.canConnect(address, for: address))
    }

    @Test(arguments: ["127.0.0.1", "127.255.0.9", "::1", "::ffff:127.0.0.1"])
    func loopbackIsAllowedOnlyByLiteralAddress(address: String) {
        #expect(AllowedHosts.canConnect(address, for: address))
        for name in ["one.example", "localhost", "2130706433", "0x7f.1"] {
            #expect(!AllowedHosts.canConnect(address, for: name))
        }
    }

    @Test(arguments: [
        "10.0.0.1", "192.0.2.1", "128.0.0.1", "169.255.0.1", "223.0.0.1", "2001:db8::1", "fd12::1", "64:ff9b::c000:201",
    ])
    func privateAndPublicAddressesAreAllowed(address: String) {
        #expect(AllowedHosts.canConnect(address, for: "one.example"))
    }

    @Test(arguments: [
        "", "http://a", "file:///a", "gopher://a", "https://", "https:///a", "https://a@b", "https://a:1@b",
        "https://a\\@b", "https://a#b",
        "https://a/b c", "https://a/\r\nb", "https://a:0", "https://a:65536",
    ])
    func malformedAndNonHTTPSURLsAreRefused(text: String) { #expect(HTTPSURL(text) == nil) }

    @Test(arguments: [("https://a", "/"), ("https://a?b/c", "/?b/c"), ("https://[::1]:8/b?c", "/b?c")])
    func theRequestTargetIsThePathAndQuery(text: String, target: String) { #expect(HTTPSURL(text)?.target == target) }
}
