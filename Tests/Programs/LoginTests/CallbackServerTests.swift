import NIOCore
import NIOPosix
import Testing

@testable import Login

struct CallbackServerTests {
    @Test func `the redirect URL stays the same after the port has closed`() async throws {
        let server = try await CallbackServer.start(state: "s")
        let announced = server.url
        let address = try #require(server.channel.localAddress)
        let browser = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(to: address).get()
        try await browser.writeAndFlush(ByteBuffer(string: "GET /oauth/callback?state=s&code=c HTTP/1.1\r\n\r\n")).get()
        _ = try await server.waitForRedirect()
        try await server.channel.closeFuture.get()
        #expect(server.url == announced)
    }
}
