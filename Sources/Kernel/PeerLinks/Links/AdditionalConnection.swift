import NIOCore
import TLS
import Telemetry

/// A connection under one of ``PeerTransport``'s additional protocols. It sits in front of the protocol's handlers, and
/// is confined to the transport's event loop.
final class AdditionalConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    let channel: any Channel
    fileprivate let isAuthenticated: Bool
    fileprivate var isSilent = true

    init(_ channel: any Channel) throws {
        self.channel = channel
        let pipeline = channel.pipeline.syncOperations
        isAuthenticated = try pipeline.handler(type: TLSHandler.self).session.peerCertificate != nil
        try pipeline.addHandler(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isSilent = false
        context.fireChannelRead(data)
    }
}

extension [AdditionalConnection] {
    /// Removes a connection to make room. The caller closes it.
    ///
    /// It comes from the silent ones or from the active, unauthenticated ones, whichever are more. So a flood of one
    /// kind evicts none of the other.
    ///
    /// - Returns: Nil if all are authenticated and active.
    mutating func evict() -> AdditionalConnection? {
        let silent = filter(\.isSilent)
        let active = filter { !$0.isSilent && !$0.isAuthenticated }
        var candidates = silent.count >= active.count ? silent : active
        let evicted = candidates.evictConnection(for: .connectionLimit, channel: \.channel)
        removeAll { $0 === evicted }
        return evicted
    }
}
