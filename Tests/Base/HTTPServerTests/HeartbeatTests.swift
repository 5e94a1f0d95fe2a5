import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPServer
@testable import HTTPSupport

struct HeartbeatTests {
    private static let option = "Connection: keep-alive, Conclave-Heartbeat\r\n"
    private static let heartbeat = "HTTP/1.1 102 Processing\r\n\r\n"

    private let answers = PromisedAnswers()

    @Test func `heartbeats precede the response, and none follows it`() throws {
        let connection = try TestConnection(answers.responder)
        try connection.receive(get("/a", Self.option))
        #expect(connection.handler.connection.sendHeartbeat() && connection.handler.connection.sendHeartbeat())
        answers.answer("/a")
        #expect(!connection.handler.connection.sendHeartbeat())
        #expect(connection.output.hasPrefix(Self.heartbeat + Self.heartbeat + "HTTP/1.1 200"))
        #expect(connection.output.hasSuffix("/a"))
    }

    @Test(arguments: [
        get("/a"),
        get("/a", "Conclave-Heartbeat: 1\r\n"),
        get("/a", "Connection: conclave-heartbeat, close\r\n"),
        "GET /a HTTP/1.0\r\n\(option)\r\n",
        get("/a") + get("/b", option),
        get("/a", option) + get("/b", option),
    ])
    func `only a lone request that has asked gets heartbeats`(requests: String) throws {
        let connection = try TestConnection(answers.responder)
        defer { for path in answers.pendingPaths { answers.answer(path) } }
        try connection.receive(requests)
        #expect(!connection.handler.connection.sendHeartbeat() && connection.output.isEmpty)
    }

    @Test func `the option ends with its request`() throws {
        let connection = try TestConnection(answers.responder)
        defer { answers.answer("/b") }
        try connection.receive(get("/a", Self.option))
        answers.answer("/a")
        try connection.receive(get("/b"))
        #expect(!connection.handler.connection.sendHeartbeat())
    }

    @Test func `a connection that should end gets a response instead`() throws {
        let connection = try TestConnection(answers.responder)
        defer { answers.answer("/a") }
        try connection.receive(get("/a", Self.option))
        connection.event(RetireConnectionEvent())
        #expect(!connection.handler.connection.sendHeartbeat())
    }

    @Test func `heartbeats do not pile up for a client that does not read`() throws {
        let connection = try TestConnection(answers.responder)
        defer { answers.answer("/a") }
        try connection.receive(get("/a", Self.option))
        connection.transport.takesBytes = false
        #expect(connection.handler.connection.sendHeartbeat() && !connection.handler.connection.sendHeartbeat())
        connection.channel.close(promise: nil)
    }
}
