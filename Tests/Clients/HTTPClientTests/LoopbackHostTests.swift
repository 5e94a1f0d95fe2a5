import Testing

@testable import HTTPClient

@Suite("Hosts of the credentials endpoint")
struct LoopbackHostTests {
    @Test(
        "loopback hosts are accepted",
        arguments: [
            "localhost", "LOCALHOST:8445", "127.0.0.1", "127.0.0.1:8445", "127.8.9.10:1", "[::1]", "[::1]:8445",
            "[0:0::1]:80",
        ])
    func own(header: String) { #expect(LoopbackHost.isNamed(by: header)) }

    /// Any other name may belong to another machine, or to a web page that resolves it to this one.
    @Test(
        "all other hosts are refused",
        arguments: [
            "", ":8445", "example.org", "localhost.example.org", "127.0.0.1.example.org", "example.org:8445",
            "localhost:8445:1", "localhost:",
            "localhost:x",
            "localhost:99999", "localhost@example.org", "127.1", "2130706433", "0x7f.0.0.1", "0.0.0.0", "10.0.0.1",
            "169.254.170.2", "::1", "[::]",
            "[::1", "::1]",
            "[::1]x", "[::ffff:127.0.0.1]", "[fe80::1]", "[localhost]x", " localhost", "localhost, localhost",
        ])
    func others(header: String) { #expect(!LoopbackHost.isNamed(by: header)) }
}
