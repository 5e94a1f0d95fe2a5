internal import Crypto
internal import Encodings
internal import HTTPClient
internal import NIOCore
internal import NIOPosix
internal import TLS

/// A ``RegionConnection`` over TLS.
final class RegionLink: RegionConnection {
    private static let connectTimeout = TimeAmount.seconds(3)

    let address: NodeAddress
    let certificate: Certificate
    private let channel: any Channel
    private let handler: NIOLoopBound<RegionClientHandler>

    private init(
        _ channel: any Channel, _ handler: NIOLoopBound<RegionClientHandler>, _ certificate: Certificate,
        address: NodeAddress
    ) {
        self.address = address
        self.channel = channel
        self.handler = handler
        self.certificate = certificate
    }

    deinit { channel.close(promise: nil) }

    var isOpen: Bool { channel.isActive }

    /// Connects, and returns once the TLS handshake has verified the peer.
    ///
    /// - Parameter makeSession: Creates the TLS session, which determines the peers that are accepted.
    static func open(
        to address: NodeAddress, frameBytesMax: Int, on group: any EventLoopGroup,
        makeSession: @escaping @Sendable () throws(TLSError) -> TLSSession
    ) async throws(RegionLinkFailure) -> RegionLink {
        let eventLoop = group.next()
        let handshakePromise = eventLoop.makePromise(of: Certificate.self)
        let bootstrap = ClientBootstrap(group: eventLoop).connectTimeout(connectTimeout).channelOption(
            .tcpOption(.tcp_nodelay), value: 1
        )
        .channelOption(.socketOption(.so_keepalive), value: 1)
        let connection: (any Channel, NIOLoopBound<RegionClientHandler>)
        do {
            // A host name may resolve to several addresses, so handlers are added only to the channel that connects, in
            // the same event loop tick.
            connection = try await bootstrap.connect(lookingUp: address.host, port: Int(address.port)).flatMapThrowing {
                channel in
                let handler = RegionClientHandler(frameBytesMax: frameBytesMax, handshakePromise: handshakePromise)
                // Add this handler first so that it sees every event of the handshake, which starts when the
                // `TLSHandler` is added.
                try channel.pipeline.syncOperations.addHandler(handler)
                try channel.pipeline.syncOperations.addHandler(TLSHandler(session: try makeSession()), position: .first)
                return (channel, NIOLoopBound(handler, eventLoop: eventLoop))
            }.get()
        } catch {
            handshakePromise.fail(RegionLinkFailure.unreachable)
            throw .unreachable
        }
        do {
            let certificate = try await withTaskCancellationHandler {
                try await handshakePromise.futureResult.get()
            } onCancel: {
                connection.0.close(promise: nil)
            }
            return RegionLink(connection.0, connection.1, certificate, address: address)
        } catch {
            throw error as? RegionLinkFailure ?? .closed
        }
    }

    func send(_ request: RegionFrame, within timeout: TimeAmount) async throws(RegionLinkFailure) -> RegionFrame {
        do {
            return try await withTaskCancellationHandler {
                try await channel.eventLoop.flatSubmit { [handler, eventLoop = channel.eventLoop] in
                    handler.value.send(request, within: timeout, on: eventLoop)
                }.get()
            } onCancel: {
                channel.close(promise: nil)
            }
        } catch {
            throw error as? RegionLinkFailure ?? .closed
        }
    }
}
