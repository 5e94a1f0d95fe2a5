internal import Glibc
internal import NIOCore
internal import Telemetry

/// Dates the admin socket's connections, and limits those that have sent no request. It sits in the listening
/// channel's pipeline, and is confined to the event loop that this channel shares with its connections.
final class AdminAcceptor: ChannelInboundHandler {
    typealias InboundIn = any Channel

    private static let silentConnectionsMax = 64

    let stalls = StallDetector()
    /// When the accept queue was last seen empty. A command sends its request as soon as it has connected, so this is
    /// the earliest arrival of the next connection's request.
    private(set) var earliestArrival = MonotonicClock.nanosecondsSinceBoot
    /// Oldest first.
    private var silentConnections: [any Channel] = []
    private var timer: Scheduled<Void>?

    func channelActive(context: ChannelHandlerContext) {
        tick(context)
        context.fireChannelActive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

    func channelReadComplete(context: ChannelHandlerContext) {
        checkAcceptQueue(context)
        context.fireChannelReadComplete()
    }

    func addSilent(_ channel: any Channel) {
        if silentConnections.count >= Self.silentConnectionsMax {
            DroppedConnections.shared.record(.admin, .handshakeLimit, from: nil)
            silentConnections.removeFirst().close(promise: nil)
        }
        silentConnections.append(channel)
        channel.closeFuture.assumeIsolated().whenComplete { _ in self.removeSilent(channel) }
    }

    func removeSilent(_ channel: any Channel) { silentConnections.removeAll { $0 === channel } }

    private func tick(_ context: ChannelHandlerContext) {
        checkAcceptQueue(context)
        timer = context.eventLoop.assumeIsolated().scheduleTask(
            in: .nanoseconds(StallDetector.heartbeatIntervalNanoseconds)
        ) {
            if self.timer != nil { self.tick(context) }
        }
    }

    private func checkAcceptQueue(_ context: ChannelHandlerContext) {
        let time = stalls.heartbeat().time
        let readyCount = try? context.pipeline.syncOperations.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self
        ) {
            var listener = pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
            return poll(&listener, 1, 0)
        }
        if readyCount == 0 { earliestArrival = time }
    }
}
