internal import Dispatch
internal import NIOCore
internal import Synchronization

/// Limits how often the connections of one client follow a change in DNS. A name that resolves differently each time
/// would otherwise cause constant reconnects, and keep a slow call from ever finishing.
package final class DNSChangePolicy: Sendable {
    private static let cooldown = TimeAmount.seconds(30)

    /// When new connections start to look up their name.
    fileprivate let earliestLookup = Mutex(NIODeadline.distantPast)

    package init() {}

    fileprivate func recordChange() { earliestLookup.withLock { $0 = .now() + Self.cooldown } }
}

/// Closes a connection, or ends the attempt to connect, once its host name no longer resolves to its address. The old
/// address may drop every packet, or keep answering with outdated data.
///
/// Must be first in the pipeline. Confined to the channel's event loop.
final class DNSChangeHandler: ChannelOutboundHandler {
    typealias OutboundIn = NIOAny

    private static let lookupInterval = TimeAmount.seconds(2)
    private static let lookupQueue = DispatchQueue(label: "conclave.dns")

    private let host: String
    private let policy: DNSChangePolicy
    private let earliestLookup: NIODeadline
    /// Nil once the channel has closed.
    private var timer: Scheduled<Void>?
    private var connectPromise: EventLoopPromise<Void>?

    /// Returns nil for a host whose address cannot change.
    init?(host: String, policy: DNSChangePolicy) {
        guard !LoopbackHost.isLoopback(host), (try? SocketAddress(ipAddress: host, port: 0)) == nil else { return nil }
        self.host = host
        self.policy = policy
        earliestLookup = policy.earliestLookup.withLock { $0 }
    }

    func connect(context: ChannelHandlerContext, to address: SocketAddress, promise: EventLoopPromise<Void>?) {
        connectPromise = promise
        if let address = address.ipAddress { scheduleLookup(expecting: address, context) }
        context.connect(to: address, promise: promise)
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

    private func scheduleLookup(expecting address: String, _ context: ChannelHandlerContext) {
        let deadline = max(.now() + Self.lookupInterval, earliestLookup)
        timer = context.eventLoop.assumeIsolated().scheduleTask(deadline: deadline) {
            self.lookUp(expecting: address, context)
        }
    }

    private func lookUp(expecting address: String, _ context: ChannelHandlerContext) {
        let lookup = Self.lookupQueue.asyncWithFuture(eventLoop: context.eventLoop) { [host] in
            // A link-local IPv6 address is followed by its interface.
            try HostResolver.addresses(of: host).contains { $0.prefix { $0 != "%" } == address }
        }
        lookup.assumeIsolated().whenComplete { isListed in
            guard self.timer != nil else { return }
            // An outage of DNS must not end a working connection.
            guard case .success(false) = isListed else { return self.scheduleLookup(expecting: address, context) }
            self.policy.recordChange()
            self.connectPromise?.fail(DNSChangeError())
            context.fireErrorCaught(DNSChangeError())
            context.close(promise: nil)
        }
    }
}

@available(*, unavailable)
extension DNSChangeHandler: Sendable {}

struct DNSChangeError: Error, CustomStringConvertible {
    let description = "its name has moved to another address"
}
