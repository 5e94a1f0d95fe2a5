internal import API
internal import ClusterIdentity
internal import Crypto
internal import Logging
package import NIOCore
internal import Replicas
package import State
internal import Synchronization
package import TLS

/// Accepts connections from other regions on the listener for peer links. Thread-safe.
///
/// Created before the node starts. Connections are refused until ``open(_:)`` is called.
package final class RegionListener: Component {
    private static let pairingTimeout = TimeAmount.seconds(10)

    private let store: StateStore
    private let localCluster = Mutex<LocalClusterContext?>(nil)
    private let pairingThrottle = JoinThrottle()

    package let group: any EventLoopGroup

    /// - Parameter group: Event loops for outbound connections.
    package init(store: StateStore, group: any EventLoopGroup) {
        self.store = store
        self.group = group
    }

    package func everySecond() {}

    /// Nil until the node is serving.
    package var context: LocalClusterContext? { localCluster.withLock { $0 } }

    /// Starts serving other regions.
    package func open(_ localCluster: LocalClusterContext) { self.localCluster.withLock { $0 = localCluster } }

    /// The link protocol and the CAs trusted for it: those of the regions that are paired at the time of the handshake.
    package var linkProtocol: ExternalPeerProtocol {
        ExternalPeerProtocol(name: RegionProtocol.link) { [store] in
            (try? store.replicas.regions())?.flatMap(\.region.caCertificates) ?? []
        }
    }

    /// Channel initializers by ALPN name. Each receives a channel whose TLS handshake is complete.
    package var channelInitializers: [String: @Sendable (any Channel) -> EventLoopFuture<Void>] {
        [
            RegionProtocol.pairing: { [self] channel in
                serve(channel) { cluster, session in
                    // A completed handshake implies that this node presented a certificate.
                    guard let listenerKey = session.ownCertificate?.publicKeySHA256 else {
                        throw RegionLinkFailure.closed
                    }
                    let service = PairingService(localCluster: cluster, throttle: pairingThrottle)
                    let source = channel.remoteAddress?.ipAddress ?? "unknown"
                    return RegionServerHandler(
                        frameBytesMax: PairingService.frameBytesMax, idleTimeout: Self.pairingTimeout
                    ) {
                        await service.answer($0, listenerKey: listenerKey, source: source)
                    }
                }
            },
            RegionProtocol.link: { [self] channel in
                serve(channel) { cluster, session in
                    guard let certificate = session.peerCertificate else { throw RegionLinkFailure.closed }
                    let connection = InboundRegionConnection(certificate, of: cluster)
                    return RegionServerHandler(
                        frameBytesMax: InboundRegionConnection.frameBytesMax,
                        idleTimeout: InboundRegionConnection.idleTimeout
                    ) { await connection.answer($0) }
                }
            },
        ]
    }

    private func serve(
        _ channel: any Channel, _ makeHandler: (LocalClusterContext, TLSSession) throws -> RegionServerHandler
    )
        -> EventLoopFuture<Void>
    {
        channel.eventLoop.makeCompletedFuture {
            guard let cluster = localCluster.withLock({ $0 }) else { throw RegionLinkFailure.closed }
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHandler(try makeHandler(cluster, try pipeline.handler(type: TLSHandler.self).session))
        }
    }
}
