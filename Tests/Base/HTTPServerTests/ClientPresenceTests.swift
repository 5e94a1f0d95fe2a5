import NIOCore
import NIOEmbedded
import Synchronization
import Testing

@testable import HTTPServer
@testable import HTTPSupport

struct ClientPresenceTests {
    private final class Counter: Sendable {
        private let count = Atomic(0)
        var value: Int { count.load(ordering: .relaxed) }
        func add() { count.add(1, ordering: .relaxed) }
    }

    private let answers = PromisedAnswers()
    private let notifications = Counter()

    /// Opens a connection with an unanswered request for `/a`.
    private func waitingRequest() throws -> (TestConnection, DisconnectNotifier) {
        let responder = answers.responder
        let connection = try TestConnection(responder)
        try connection.receive(get("/a"))
        let client = responder.clients.withLock { $0.first }
        return (connection, try #require(client))
    }

    @Test func `a watcher is notified once when the connection closes`() throws {
        let (connection, client) = try waitingRequest()
        defer { answers.answer("/a") }
        _ = client.onDisconnect(notifications.add)
        #expect(!client.isGone && notifications.value == 0)
        connection.channel.close(promise: nil)
        connection.channel.embeddedEventLoop.run()
        #expect(client.isGone && notifications.value == 1)
    }

    @Test func `a half-closed client counts as gone, and still gets its answer`() throws {
        let (connection, client) = try waitingRequest()
        _ = client.onDisconnect(notifications.add)
        connection.event(ChannelEvent.inputClosed)
        #expect(client.isGone && notifications.value == 1)
        answers.answer("/a")
        connection.channel.embeddedEventLoop.run()
        #expect(connection.bodies == ["/a"])
        connection.channel.close(promise: nil)
        connection.channel.embeddedEventLoop.run()
        #expect(!connection.isOpen && notifications.value == 1)
    }

    @Test func `a cancelled watcher is not notified, and the others are`() throws {
        let (connection, client) = try waitingRequest()
        defer { answers.answer("/a") }
        let cancelled = Counter()
        let watch = client.onDisconnect(cancelled.add)
        _ = client.onDisconnect(notifications.add)
        watch.cancel()
        connection.channel.close(promise: nil)
        connection.channel.embeddedEventLoop.run()
        #expect(cancelled.value == 0 && notifications.value == 1)
    }

    @Test func `a watcher added after the client left is notified immediately`() {
        let client = DisconnectNotifier()
        client.markDisconnected()
        _ = client.onDisconnect(notifications.add)
        #expect(notifications.value == 1)
        client.markDisconnected()
        #expect(notifications.value == 1)
    }
}

extension DisconnectNotifier {
    /// Whether a new watcher is notified immediately.
    fileprivate var isGone: Bool {
        let isNotified = Atomic(false)
        onDisconnect { isNotified.store(true, ordering: .relaxed) }.cancel()
        return isNotified.load(ordering: .relaxed)
    }
}
