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
        "", "http://a", "file:///a", "gopher://a", "https://", "https:///a", "https://a@b", "https://a:1@b",
        "https://a\\@b", "https://a#b",
        "https://a/b c", "https://a/\r\nb", "https://a:0", "https://a:65536",
    ])
    func malformedAndNonHTTPSURLsAreRefused(text: String) { #expect(HTTPSURL(text) == nil) }

    @Test(arguments: [("https://a", "/"), ("https://a?b/c", "/?b/c"), ("https://[::1]:8/b?c", "/b?c")])
    func theRequestTargetIsThePathAndQuery(text: String, target: String) { #expect(HTTPSURL(text)?.target == target) }
}
