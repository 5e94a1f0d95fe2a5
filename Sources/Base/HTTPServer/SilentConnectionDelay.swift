internal import Glibc
internal import NIOCore

/// Has the kernel hold back connections that have sent nothing yet, while the server is at its limit of handshakes
/// (`TCP_DEFER_ACCEPT` in tcp(7)).
///
/// When a whole fleet starts, its machines are slow to send their first bytes. They would evict each other, and back
/// off for longer and longer. This handler sits in the server channel's pipeline and is confined to its event loop.
final class SilentConnectionDelay: ChannelInboundHandler {
    typealias InboundIn = any Channel

    /// As long as AWS's SDKs allow for a handshake in their standard mode. The connection is then accepted anyway.
    private static let delaySeconds = 3
    /// The delay hides the crowd that it is for, so it ends after a fixed time.
    private static let duration = TimeAmount.seconds(30)

    private let registry: ConnectionRegistry
    private var end: Scheduled<Void>?

    init(registry: ConnectionRegistry) { self.registry = registry }

    func handlerRemoved(context: ChannelHandlerContext) { end.take()?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if end == nil, registry.takeHasEvictedHandshake() {
            setDelay(Self.delaySeconds, context)
            end = context.eventLoop.assumeIsolated().scheduleTask(in: Self.duration) {
                self.end = nil
                self.setDelay(0, context)
            }
        }
        context.fireChannelRead(data)
    }

    private func setDelay(_ seconds: Int, _ context: ChannelHandlerContext) {
        // Some sandboxes lack the option, and the server works without it.
        try? context.channel.syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_DEFER_ACCEPT)), value: seconds)
    }
}
