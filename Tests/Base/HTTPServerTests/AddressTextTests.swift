import NIOCore
import Testing

@testable import HTTPServer

@Test(
    "an address is formatted as the system formats it",
    arguments: ["0.0.0.0", "9.10.99.100", "192.0.2.105", "255.255.255.255", "2001:db8::1"])
func addressText(_ text: String) throws {
    #expect(try SocketAddress(ipAddress: text, port: 1).addressText == text)
}
