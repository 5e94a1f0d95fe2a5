import COpenSSL
import NIOCore
import NIOEmbedded
import Testing

@testable import Crypto

@testable import TLS

@Suite("TLS key updates")
struct KeyUpdateTests {
    private let client: Endpoint
    private let server: Endpoint

    /// Opens a connection whose server updates its key every three records.
    init() throws {
        client = Endpoint(try TestCertificates.apiClientContext().makeClientSession(to: .host("localhost")))
        server = Endpoint(try TestCertificates.apiContext().makeServerSession())
        connect(client, server)
        server.session.recordsPerKeyMax = 3
        server.session.owesTicket = false
    }

    /// Sends `bytes` from the server and splits the output into records (RFC 8446 section 5.1: type, version, length).
    private func records(for bytes: [UInt8]) throws -> [ByteBuffer] {
        server.send(bytes)
        var ciphertext = try #require(server.session.takeCiphertext())
        var records: [ByteBuffer] = []
        while let length = ciphertext.getInteger(at: ciphertext.readerIndex + 3, as: UInt16.self),
            let record = ciphertext.readSlice(length: 5 + Int(length))
        {
            records.append(record)
        }
        #expect(ciphertext.readableBytes == 0)
        return records
    }

    @Test("the key is updated at the record limit with one extra record, and the peer follows")
    func change() throws {
        var counts: [Int] = []
        for number: UInt8 in 0..<8 {
            let records = try records(for: [number])
            counts.append(records.count)
            for record in records { client.advance(with: record) }
        }
        #expect(counts == [1, 1, 1, 2, 1, 1, 2, 1])
        #expect(client.received == Array(0..<8) && client.failure == nil)
    }

    @Test("every record of a large write counts toward the limit")
    func largeWrite() throws {
        #expect(try records(for: Array(repeating: 1, count: 3 * TLSSession.recordPlaintextBytesMax)).count == 3)
        #expect(try records(for: [2]).count == 2)
    }

    @Test("a peer that misses the key update cannot decrypt later records")
    func missedChange() throws {
        for number: UInt8 in 0..<3 { client.advance(with: try records(for: [number])[0]) }
        client.advance(with: try records(for: [3])[1])
        #expect(client.received == [0, 1, 2] && client.failure?.code == .protocolViolation)
    }

    @Test("TLS 1.2 cannot update keys, so the application is asked once to close")
    func oldVersion() throws {
        let pair = try EmbeddedPair()
        pair.client.handler.session.limitVersion(to: TLS1_2_VERSION)
        pair.server.handler.session.recordsPerKeyMax = 3
        try pair.activate()
        try pair.exchange()
        for number: UInt8 in 0..<6 {
            #expect(pair.server.application.quiesces == (number > 2 ? 1 : 0))
            pair.server.send([number])
            pair.server.channel.embeddedEventLoop.run()
            try pair.exchange()
        }
        #expect(pair.client.application.received == Array(0..<6))
        #expect(pair.client.application.errors.isEmpty && pair.server.application.errors.isEmpty)
    }
}
