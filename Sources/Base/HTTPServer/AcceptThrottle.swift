internal import NIOCore

/// Stops accepting connections while evicted ones are waiting to be closed, so that a flood cannot exhaust the
/// process's file descriptors.
///
/// An evicted connection is closed by its own event loop, and holds a descriptor until that loop gets to it. This
/// handler sits in the server channel's pipeline and is confined to that channel's event loop.
final class AcceptThrottle: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    /// Maximum open sockets beyond the server's connection limit. One more read of the channel can add three more.
    static let evictedSocketsMax = 4

    private let openSocketsMax: Int
    private var openCount = 0
    private var isReadSuppressed = false
    private var context: ChannelHandlerContext?

    /// - Parameter connectionsMax: The server's connection limit.
    init(connectionsMax: Int) { openSocketsMax = connectionsMax + Self.evictedSocketsMax }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        openCount += 1
        unwrapInboundIn(data).closeFuture.hop(to: context.eventLoop).assumeIsolated().whenComplete { _ in
            self.connectionClosed()
        }
        context.fireChannelRead(data)
    }

    func read(context: ChannelHandlerContext) {
        if openCount < openSocketsMax { context.read() } else { isReadSuppressed = true }
    }

    private func connectionClosed() {
        openCount -= 1
        // One read accepts several connections, so the count may still be above the limit.
        guard isReadSuppressed, openCount < openSocketsMax else { return }
        isReadSuppressed = false
        context?.read()
    }
}
