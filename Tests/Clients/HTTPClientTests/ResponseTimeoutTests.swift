import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import HTTPClient

struct ResponseTimeoutTests {
    @Test(arguments: [true, false])
    func `an interim response restarts the timeout only of a request that accepts heartbeats`(accepts: Bool) throws {
        let channel = EmbeddedChannel()
        try channel.pipeline.syncOperations.addHandlers(
            InterimResponseHandler(), NIOHTTPClientResponseAggregator(maxContentLength: 100),
            OutgoingRequestHandler(ready: nil, responseTimeout: .seconds(13)))
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        let request = OutgoingRequest(
            head: HTTPRequestHead(version: .http1_1, method: .POST, uri: "/"), body: ByteBuffer(),
            responsePromise: channel.eventLoop.makePromise(), acceptsHeartbeats: accepts)
        channel.writeAndFlush(request, promise: nil)
        channel.embeddedEventLoop.advanceTime(by: .seconds(10))
        try channel.writeInbound(HTTPClientResponsePart.head(HTTPResponseHead(version: .http1_1, status: .processing)))
        channel.embeddedEventLoop.advanceTime(by: .seconds(12))
        #expect(channel.isActive == accepts)
        channel.embeddedEventLoop.advanceTime(by: .seconds(1))
        #expect(throws: ResponseTimeoutError.self) { try request.responsePromise.futureResult.wait() }
    }
}
