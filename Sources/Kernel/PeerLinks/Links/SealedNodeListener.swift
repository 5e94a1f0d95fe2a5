package import NIOCore
import NIOPosix
import TLS
import Telemetry

/// Listens on the peer port of a sealed node, which has no TLS key yet. It ends each handshake with an alert, so that
/// peers can tell a sealed node from a dead one. The alert is not authenticated: it may change what a status shows, but
/// must not influence any decision.
package struct SealedNodeListener: Sendable {
    /// `certificate_unobtainable` (RFC 6066 section 9), which an unsealed node never sends.
    fileprivate static let alertCode: UInt8 = 111
    private static let connectionsMax = 32

    private let channel: any Channel

    package init(host: String, port: Int, on eventLoop: any EventLoop) async throws {
        let connections = NIOLoopBoundBox.makeBoxSendingValue([any Channel](), eventLoop: eventLoop)
        channel = try await ServerBootstrap(group: eventLoop)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler())
                }
            }
            .childChannelInitializer { channel in
                if connections.value.count >= Self.connectionsMax {
                    let evicted = connections.value.evictConnection(for: .handshakeLimit) { $0 }
                    evicted?.close(promise: nil)
                }
                connections.value.append(channel)
                let timeout = channel.eventLoop.scheduleTask(in: .seconds(2)) { channel.close(promise: nil) }
                channel.closeFuture.whenComplete { _ in
                    connections.value.removeAll { $0 === channel }
                    timeout.cancel()
                }
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(AlertHandler())
                }
            }
            .bind(host: host, port: port).get()
    }

    package func close() async {
        // The channel may be closed already.
        try? await channel.close()
    }
}

/// Replies to the peer's first bytes with the alert, and leaves closing to the peer. Closing here with unread bytes
/// would reset the connection and lose the alert.
private final class AlertHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private var isAnswered = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isAnswered else { return }
        isAnswered = true
        // A TLS record (RFC 8446 section 5.1): type alert, the legacy version, length 2, level fatal, the alert code.
        context.writeAndFlush(
            wrapOutboundOut(ByteBuffer(bytes: [21, 3, 3, 0, 2, 2, SealedNodeListener.alertCode])), promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}

extension TLSError {
    /// Whether the peer sent the alert of a ``SealedNodeListener``.
    package var isFromSealedNode: Bool { alertReceived == SealedNodeListener.alertCode }
}
