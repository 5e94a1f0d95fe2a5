import NIOCore
import NIOEmbedded
import Testing

@testable import TLS

@Suite("A listener with many connections")
struct CrowdTests {
    @Test func `a record survives the loss of libssl's buffers, wherever it is split`() throws {
        let recent = RecentSessions()
        let pairs = try (0...RecentSessions.countMax).map { _ in try EmbeddedPair.open(recentSessions: recent) }
        // The header, the content type and the tag add 22 bytes.
        let splits = 1..<UInt8(3 + 22)
        for split in splits {
            var rests: [ByteBuffer] = []
            for pair in pairs {
                pair.client.send([split, split, split])
                var record = try #require(pair.client.takeOutbound().first)
                let start = record.readSlice(length: Int(split))
                try pair.server.receive(try #require(start))
                rests.append(record)
            }
            for (pair, rest) in zip(pairs, rests) { try pair.server.receive(rest) }
            for pair in pairs { pair.server.send([split]) }
            for pair in pairs { try pair.exchange() }
        }
        for pair in pairs {
            #expect(pair.server.application.received == splits.flatMap { [$0, $0, $0] })
            #expect(pair.client.application.received == Array(splits))
        }
        #expect(pairs.count { $0.server.handler.session.recentIndex != nil } == RecentSessions.countMax)
    }

    @Test func `a closed connection gives up its place`() throws {
        let pair = try EmbeddedPair.open(recentSessions: RecentSessions())
        #expect(pair.server.handler.session.recentIndex != nil)
        pair.server.channel.close(promise: nil)
        #expect(pair.server.handler.session.recentIndex == nil)
    }

    @Test(arguments: [true, false])
    func `only a client that is still there gets an answer to its ClientHello`(hasLeft: Bool) throws {
        let pair = try EmbeddedPair()
        pair.server.handler.hasClientLeft = { hasLeft }
        try pair.activate()
        for hello in try pair.client.takeOutbound() { try pair.server.receive(hello) }
        #expect(try pair.server.takeOutbound().isEmpty == hasLeft)
        #expect(pair.server.channel.isActive != hasLeft)
    }
}
