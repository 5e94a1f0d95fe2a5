internal import NIOCore
internal import Telemetry

/// Reads the ``ProxyHeader`` that must start each connection from a trusted load balancer, and then leaves the pipeline.
///
/// The header is never optional: behind a balancer that sends none, a client could send its own. It needs no timer,
/// since the timeout of the TLS handshake runs from the start of the connection.
final class ProxyHeaderHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private let setClientAddress: (SocketAddress) -> Void
    private var input = ByteBuffer()

    /// - Parameter setClientAddress: Called before any byte is passed on, if the header names a client.
    init(setClientAddress: @escaping (SocketAddress) -> Void) { self.setClientAddress = setClientAddress }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        input.writeImmutableBuffer(unwrapInboundIn(data))
        do {
            guard let header = try ProxyHeader.parse(input) else { return }
            if let source = header.source { setClientAddress(source) }
            input.moveReaderIndex(forwardBy: header.byteCount)
            if input.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(input)) }
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        } catch {
            DroppedConnections.shared.record(.api, .proxyHeaderMissing, from: context.remoteAddress?.addressText)
            context.close(promise: nil)
        }
    }

    /// Reports a header from an untrusted address. It runs only after TLS has rejected the input, so that other
    /// connections pay nothing for it.
    static func reportUntrustedHeader(in input: ByteBuffer, from address: SocketAddress?) {
        guard ProxyHeader.hasSignature(input) else { return }
        DroppedConnections.shared.record(.api, .proxyHeaderUntrusted, from: address?.addressText)
    }
}
