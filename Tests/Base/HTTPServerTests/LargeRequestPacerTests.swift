import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPServer
@testable import HTTPSupport

/// Several connections on one embedded event loop, where a request for `/large` takes 10 ms.
@Suite struct LargeRequestPacerTests {
    private static let bodyByteCount = LargeRequestPacer.unpacedByteCountMax + 1
    private static let head = "POST /large HTTP/1.1\r\nHost: h\r\nContent-Length: \(bodyByteCount)\r\n\r\n"
    private static let chunkedStart =
        "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
        + "\(String(bodyByteCount, radix: 16))\r\n\(String(repeating: "x", count: bodyByteCount))\r\n"

    private let loop = EmbeddedEventLoop()
    private let pacer = LargeRequestPacer()

    private func connect(budget: InputBudget = InputBudget(byteCountMax: 1 << 30)) throws -> TestConnection {
        let responder = FakeResponder { request, loop in
            if request.path == "/large" { (loop as? EmbeddedEventLoop)?.advanceTime(by: .milliseconds(10)) }
            return .now(HTTPResponse(status: 200, body: ByteBuffer(string: request.path)))
        }
        return try TestConnection(responder, budget: budget, loop: loop, pacer: pacer)
    }

    @discardableResult
    private func sendLarge(on connection: TestConnection) throws -> TestConnection {
        try connection.receive(Self.head)
        try connection.receive(String(repeating: "x", count: Self.bodyByteCount))
        return connection
    }

    private func sendUpload(on connection: TestConnection) throws {
        let byteCount = HTTPLimits.bodyBytesMax + 1
        try connection.receive(
            "PUT /2015-03-31/functions HTTP/1.1\r\nHost: h\r\nAuthorization: a\r\nContent-Length: \(byteCount)\r\n\r\n")
        try connection.receive(String(repeating: "x", count: byteCount))
    }

    @Test func `large requests wait in order for a pause as long as the previous one took`() throws {
        let connections = try (0..<3).map { _ in try sendLarge(on: connect()) }
        #expect(connections.map(\.statuses) == [["200"], [], []])
        #expect(connections.map(\.handler.wantsBytes) == [true, false, false])
        loop.advanceTime(by: .milliseconds(9))
        #expect(connections.map(\.statuses) == [["200"], [], []])
        loop.advanceTime(by: .milliseconds(1))
        #expect(connections.map(\.statuses) == [["200"], ["200"], []])
        loop.advanceTime(by: .milliseconds(30))
        #expect(connections.map(\.statuses) == [["200"], ["200"], ["200"]])
        #expect(connections.allSatisfy { $0.handler.wantsBytes })
    }

    @Test func `a small request does not wait for large ones`() throws {
        try sendLarge(on: connect())
        let waiting = try sendLarge(on: connect())
        let small = try connect()
        try small.receive("GET /small HT")
        try small.receive("TP/1.1\r\nHost: h\r\n\r\n")
        #expect(small.bodies == ["/small"] && waiting.bodies.isEmpty)
        loop.advanceTime(by: .milliseconds(10))
        #expect(waiting.bodies == ["/large"])
    }

    @Test func `a waiting request is answered after its client has closed its direction`() throws {
        try sendLarge(on: connect())
        let waiting = try sendLarge(on: connect())
        waiting.event(ChannelEvent.inputClosed)
        #expect(!waiting.isOutputClosed)
        loop.advanceTime(by: .milliseconds(10))
        #expect(waiting.statuses == ["200"] && waiting.isOutputClosed)
    }

    @Test func `a connection that closes while it waits frees its memory and holds up no other`() throws {
        let budget = InputBudget(byteCountMax: 1 << 30)
        try sendLarge(on: connect())
        let closed = try sendLarge(on: connect(budget: budget))
        let next = try sendLarge(on: connect())
        closed.channel.close(promise: nil)
        #expect(budget.usedByteCount == 0)
        loop.advanceTime(by: .milliseconds(10))
        #expect(closed.statuses.isEmpty && next.statuses == ["200"])
    }

    @Test func `an admitted request is read during pauses, and handled before those that are unread`() throws {
        let slow = try connect()
        try slow.receive(Self.head + "x")
        try slow.receive("x")
        try sendLarge(on: connect())
        let unread = try connect()
        try unread.receive(Self.head + "x")
        try unread.receive("x")
        try slow.receive("x")
        #expect(slow.handler.wantsBytes && !unread.handler.wantsBytes)
        try slow.receive(String(repeating: "x", count: Self.bodyByteCount - 3))
        #expect(slow.statuses.isEmpty)
        loop.advanceTime(by: .milliseconds(10))
        #expect(slow.statuses == ["200"] && !unread.handler.wantsBytes)
        loop.advanceTime(by: .milliseconds(30))
        #expect(unread.handler.wantsBytes)
    }

    @Test func `waiting does not extend the body's timeout, and ends with a 503`() throws {
        let late = try connect()
        try late.receive(Self.head + "x")
        loop.advanceTime(by: HTTPConnectionConfiguration().bodyTimeout - .milliseconds(15))
        try sendLarge(on: connect())
        try late.receive(String(repeating: "x", count: Self.bodyByteCount - 1))
        loop.advanceTime(by: .milliseconds(5))
        #expect(late.statuses == ["503"] && late.isOutputClosed)
        loop.advanceTime(by: .milliseconds(5))
    }

    @Test func `a request that times out after its admission gets a 503 too`() throws {
        try sendLarge(on: connect())
        let late = try connect()
        try late.receive(Self.head)
        loop.advanceTime(by: .milliseconds(10))
        #expect(late.handler.wantsBytes)
        loop.advanceTime(by: HTTPConnectionConfiguration().bodyTimeout)
        #expect(late.statuses == ["503"])
    }

    @Test func `pipelined large requests that have arrived whole wait for each other`() throws {
        let connection = try connect()
        try connection.receive(
            String(repeating: Self.head + String(repeating: "x", count: Self.bodyByteCount), count: 2))
        #expect(connection.statuses == ["200"])
        loop.advanceTime(by: .milliseconds(10))
        #expect(connection.statuses == ["200", "200"])
    }

    @Test func `a chunked body that trickles in does not get ahead of other requests`() throws {
        let trickling = try connect()
        try trickling.receive(Self.chunkedStart)
        try sendLarge(on: connect())
        let waiting = try sendLarge(on: connect())
        try trickling.receive("1\r\nx\r\n")
        #expect(trickling.handler.wantsBytes)
        loop.advanceTime(by: .milliseconds(10))
        #expect(waiting.statuses == ["200"])
    }

    @Test func `a reserved upload does not wait`() throws {
        try sendLarge(on: connect())
        let uploading = try TestConnection(ReservingResponder(), loop: loop, pacer: pacer)
        try sendUpload(on: uploading)
        #expect(uploading.statuses == ["200"])
    }

    @Test func `a chunked body and an upload wait too`() throws {
        let (chunked, uploading) = (try connect(), try connect())
        try chunked.receive(Self.chunkedStart)
        try sendLarge(on: connect())
        try chunked.receive("0\r\n\r\n")
        try sendUpload(on: uploading)
        #expect(chunked.statuses.isEmpty && uploading.statuses.isEmpty)
        loop.advanceTime(by: .milliseconds(10))
        loop.advanceTime(by: .milliseconds(1))
        #expect(chunked.statuses == ["200"] && uploading.statuses == ["200"])
    }
}

private struct ReservingResponder: Responder {
    func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> PendingResponse {
        .now(HTTPResponse(status: 200, body: ByteBuffer()))
    }

    func response(to failure: HTTPFailure) -> HTTPResponse { HTTPResponse(status: 503, body: ByteBuffer()) }
    func takesUpload(at path: RawSpan) -> Bool { true }
    func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? { true }
}
