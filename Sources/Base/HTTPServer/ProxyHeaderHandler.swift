internal import NIOCore
internal import Telemetry

/// Reads the ``ProxyHeader`` at the start of a connection, and then leaves the pipeline.
///
/// A header that is believed is never optional: behind a balancer that sends none, a client could send its own. The
/// handler needs no timer, since the timeouts of TLS and HTTP run from the start of the connection.
final class ProxyHeaderHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// Nil if the header is optional, and so not believed.
    private let setClientAddress: ((SocketAddress) -> Void)?
    private var input = ByteBuffer()

    /// Skips a header if the connection starts with one.
    init() { setClientAddress = nil }

    /// Requires a header.
    ///
    /// - Parameter setClientAddress: Called before any byte is passed on, if the header names a client.
    init(setClientAddress: @escaping (SocketAddress) -> Void) { self.setClientAddress = setClientAddress }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        input.writeImmutableBuffer(unwrapInboundIn(data))
        do {
            guard let header = try ProxyHeader.parse(input) else { return }
            if let source = header.source { setClientAddress?(source) }
            input.moveReaderIndex(forwardBy: header.byteCount)
            leavePipeline(context)
        } catch {
            guard setClientAddress != nil else { return leavePipeline(context) }
            DroppedConnections.shared.record(.api, .proxyHeaderMissing, from: context.remoteAddress?.addressText)
            context.close(promise: nil)
        }
    }

    private func leavePipeline(_ context: ChannelHandlerContext) {
        let rest = exchange(&input, with: ByteBuffer())
        if rest.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(rest)) }
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    /// Reports a header from an untrusted address. It runs only after TLS has rejected the input, so that other
    /// connections pay nothing for it.
    static func reportUntrustedHeader(in input: ByteBuffer, from address: SocketAddress?) {
        guard ProxyHeader.hasSignature(input) else { return }
        DroppedConnections.shared.record(.api, .proxyHeaderUntrusted, from: address?.addressText)
    }
}
