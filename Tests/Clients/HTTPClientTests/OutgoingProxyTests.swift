import Testing

@testable import HTTPClient

@testable import Encodings

private func choice(_ target: String, dialing host: String? = nil, _ variables: [String: String]) throws
    -> OutgoingProxy?
{
    let address = try #require(NodeAddress(target))
    return try OutgoingProxy.choose(for: address, dialing: host ?? address.host, environmentValue: { variables[$0] })?
        .get()
}

struct OutgoingProxyTests {
    @Test(arguments: [
        ("[fd00::1]:443", "fd00::1", true), ("[fd00::1]:443", "[FD00:0::1]", true),
        ("[fd00::1]:443", "[fd00::1]:443", true),
        ("[fd00::1]:443", "[fd00::1]:8443", false), ("[fd00::1]:443", "fd00::/8", true),
        ("[fd00::1]:443", "::/0", true),
        ("[fd00::1]:443", "0.0.0.0/0", false), ("[::1]:443", "", true), ("[::ffff:127.0.0.1]:443", "", true),
        ("127.9.9.9:443", "", true),
        ("10.0.0.1:443", "/,10.0.0.0/,10.0.0.0/-1", false), ("a.example.org.:443", "example.org", true),
        ("example.org:443", "*.", false), ("10.0.0.1:443", "::/0", false), ("10.0.0.1:443", "10.0.0.9/8", true),
    ])
    func noProxyListIsMatched(target: String, list: String, isDirect: Bool) throws {
        let proxy = try choice(target, ["HTTPS_PROXY": "proxy:3128", "NO_PROXY": list])
        #expect((proxy == nil) == isDirect)
    }

    @Test func failureNamesTheProxyAndNoProxy() throws {
        let failure = ClientFailure(
            ClientFailure("it closed the connection"), at: try APIEndpoint.parse("https://kms.example.org:8443"),
            throughProxyAt: NodeAddress("proxy:3128"), advice: "")
        #expect(failure.description.contains("through the proxy proxy:3128 (it closed the connection)"))
        #expect(failure.description.hasSuffix("add kms.example.org to NO_PROXY") && failure.isRetryable)
    }

    @Test func noProxyMayMatchTheDialledAddress() throws {
        let proxy = try choice(
            "example.org:443", dialing: "10.0.0.1", ["HTTPS_PROXY": "proxy:3128", "NO_PROXY": "10.0.0.0/8"])
        #expect(proxy == nil)
    }

    @Test(arguments: [
        ("proxy", "proxy:80"), ("HTTPS://proxy/", "proxy:443"), (" http://a:b@[fd00::1]:3128 ", "[fd00::1]:3128"),
    ])
    func addresses(text: String, address: String) throws {
        let proxy = try choice("example.org:443", ["HTTPS_PROXY": text])
        #expect(proxy?.address.description == address)
    }
}
