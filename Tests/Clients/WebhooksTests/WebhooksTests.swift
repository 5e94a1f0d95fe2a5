import Crypto
import HTTPClient
import Testing

@testable import Webhooks

/// These tests resolve no names and open no connections.
struct WebhooksTests {
    @Test(arguments: [
        "0.0.0.0", "::", "::127.0.0.1", "169.254.169.254", "::ffff:169.254.169.254", "64:ff9b::a9fe:a9fe", "fe80::1",
        "fe80::1%eth0", "febf::1",
        "224.0.0.1", "255.255.255.255", "ff02::1", "fd00:ec2::254", "100.100.100.200", "", "0.255.255.255", "::2",
        "fd20:ce::254", "168.63.129.16", "64:ff9b::168.63.129.16", "::ffff:100.100.100.200", "64:ff9b::", "240.0.0.1",
        "010.0.0.1", "10.1", "10.0.0.1/8",
    ])
    func reservedAddressesAreNeverAllowed(address: String) {
        #expect(
            !AddressGuard.canConnect(address, for: "one.example") && !AddressGuard.canConnect(address, for: address))
    }

    @Test(arguments: ["127.0.0.1", "127.255.0.9", "::1", "::ffff:127.0.0.1", "64:ff9b::127.0.0.1"])
    func loopbackIsAllowedOnlyByLiteralAddress(address: String) {
        #expect(AddressGuard.canConnect(address, for: address))
        for name in ["one.example", "localhost", "2130706433", "0x7f.1"] {
            #expect(!AddressGuard.canConnect(address, for: name))
        }
    }

    @Test(arguments: [
        "10.0.0.1", "192.0.2.1", "128.0.0.1", "169.255.0.1", "223.0.0.1", "2001:db8::1", "fd12::1", "64:ff9b::c000:201",
    ])
    func privateAndPublicAddressesAreAllowed(address: String) {
        #expect(AddressGuard.canConnect(address, for: "one.example"))
    }

    @Test func signatureMatchesThatOfTheReferenceLibrary() throws {
        let key = [UInt8](0..<32)
        let headers = StandardWebhook.headers(
            to: try #require(HTTPSURL("https://a")).endpoint, id: "msg_1", time: 1_800_000_000,
            body: #"{"type":"test"}"#, key: HMACKey(key.span.bytes))
        #expect(headers.last?.value == "v1,E/1Njw8zrT+XJ/QxS+a+WfyDkXslHdXLv8xuT9ciBds=")
    }
}
