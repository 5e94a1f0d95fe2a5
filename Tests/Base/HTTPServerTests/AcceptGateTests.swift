import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPServer
@testable import HTTPSupport

/// Uses an in-memory server channel; writing a channel into it simulates an accepted connection.
@Suite struct AcceptGateTests {
    @Test func `accepting pauses while refused connections are still open`() throws {
        let loop = EmbeddedEventLoop()
        let server = EmbeddedChannel(loop: loop)
        let transport = FakeTransport()
        try server.pipeline.syncOperations.addHandlers(transport, AcceptThrottle(connectionsMax: 2))
        var accepted: [EmbeddedChannel] = []
        while accepted.count < 100 {
            let readCount = transport.readCount
            server.read()
            guard transport.readCount > readCount else { break }
            accepted.append(EmbeddedChannel(loop: loop))
            try server.writeInbound(accepted[accepted.count - 1])
        }
        #expect(accepted.count == 2 + AcceptThrottle.evictedSocketsMax)
        let readCount = transport.readCount
        try accepted[0].close().wait()
        loop.run()
        #expect(transport.readCount == readCount + 1, "the read that was held back")
    }

    @Test func `accepting resumes only when open connections drop below the limit`() throws {
        let loop = EmbeddedEventLoop()
        let transport = FakeTransport()
        let server = EmbeddedChannel(handlers: [transport, AcceptThrottle(connectionsMax: 1)], loop: loop)
        // The last read accepted three connections over the limit.
        let accepted = (0..<1 + AcceptThrottle.evictedSocketsMax + 3).map { _ in EmbeddedChannel(loop: loop) }
        for channel in accepted { try server.writeInbound(channel) }
        server.read()

        let counts = accepted.map { channel in
            channel.close(promise: nil)
            loop.run()
            return transport.readCount
        }
        #expect(counts == [0, 0, 0, 1, 1, 1, 1, 1])
    }
}
