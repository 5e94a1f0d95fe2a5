internal import Dispatch
internal import Glibc
package import NIOCore
package import NIOPosix
internal import Synchronization

extension ClientBootstrap {
    /// Like `connect(host:port:)`, but a name whose lookup hangs delays no connection to another.
    package func connect(lookingUp host: String, port: Int) -> EventLoopFuture<any Channel> {
        resolver(HostLookup(host: host, port: port)).connect(host: host, port: port)
    }
}

/// Resolves one name on a thread of its own. NIO's resolver queues all lookups of an event loop on one thread.
///
/// Connections to the same server share a running lookup, so a name occupies at most one thread.
private final class HostLookup: Resolver, Sendable {
    private typealias Addresses = [(address: SocketAddress, failedAt: NIODeadline)]

    /// NIO starts with IPv6 unless that answer is 50 ms late.
    private static let failedIPv6Delay = TimeAmount.milliseconds(250)
    private static let running = Mutex<[String: EventLoopFuture<Addresses>]>([:])

    /// In the order of ``FailedAddresses``.
    private let addresses: EventLoopFuture<Addresses>

    init(host: String, port: Int) {
        let key = "\(host) \(port)"
        addresses = Self.running.withLock { running in
            if let lookup = running[key] { return lookup }
            let promise = MultiThreadedEventLoopGroup.singleton.any().makePromise(of: Addresses.self)
            running[key] = promise.futureResult
            DispatchQueue(label: "conclave.lookup").async {
                let addresses = HostLookup.resolve(host, port: port)
                HostLookup.running.withLock { $0[key] = nil }
                promise.succeed(FailedAddresses.order(addresses, of: host, port: port))
            }
            return promise.futureResult
        }
    }

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { addresses(of: .inet) }
    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { addresses(of: .inet6) }

    /// Does nothing, since getaddrinfo(3) cannot be interrupted.
    func cancelQueries() {}

    private func addresses(of family: NIOBSDSocket.ProtocolFamily) -> EventLoopFuture<[SocketAddress]> {
        // NIO asks on the connection's event loop, and expects the answer there.
        let eventLoop = MultiThreadedEventLoopGroup.currentEventLoop ?? addresses.eventLoop
        return addresses.hop(to: eventLoop).flatMap { all in
            let matching = all.filter { $0.address.protocol == family }
            guard family == .inet6, let best = matching.first, best.failedAt > all[0].failedAt else {
                return eventLoop.makeSucceededFuture(matching.map(\.address))
            }
            return eventLoop.scheduleTask(in: Self.failedIPv6Delay) { matching.map(\.address) }.futureResult
        }
    }

    /// Blocks the calling thread. Returns no address if the lookup fails.
    private static func resolve(_ host: String, port: Int) -> [SocketAddress] {
        var hints = addrinfo()
        hints.ai_socktype = CInt(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, String(port), &hints, &list) == 0, let list else { return [] }
        defer { freeaddrinfo(list) }
        return sequence(first: list) { $0.pointee.ai_next }.compactMap { entry -> SocketAddress? in
            guard let address = UnsafeRawPointer(entry.pointee.ai_addr) else { return nil }
            switch entry.pointee.ai_family {
            case AF_INET: return SocketAddress(address.load(as: sockaddr_in.self), host: host)
            case AF_INET6: return SocketAddress(address.load(as: sockaddr_in6.self), host: host)
            default: return nil
            }
        }
    }
}
