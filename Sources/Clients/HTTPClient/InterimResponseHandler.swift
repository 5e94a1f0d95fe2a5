internal import NIOCore
internal import NIOHTTP1

/// A response with a status of 1xx has arrived, and the final one is still to come.
struct InterimResponseEvent {}

/// Turns interim responses, which the aggregator cannot handle, into ``InterimResponseEvent``s.
final class InterimResponseHandler: ChannelInboundHandler, Sendable {
    typealias InboundIn = HTTPClientResponsePart

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(let head) = unwrapInboundIn(data), head.status.code < 200, head.status != .switchingProtocols
        else { return context.fireChannelRead(data) }
        context.fireUserInboundEventTriggered(InterimResponseEvent())
    }
}
