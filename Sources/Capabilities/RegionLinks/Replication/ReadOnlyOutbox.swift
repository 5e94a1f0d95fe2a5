internal import NIOCore
internal import Replicas
internal import State

/// Produces the requests of one direction of a link, and processes their responses.
protocol DeliverySource: Sendable {
    /// Returns nil, after a short sleep, if there is nothing to send.
    mutating func nextDelivery() async throws -> Delivery?
    mutating func handleResponse(_ response: ByteBuffer) async throws
}

extension Outbox: DeliverySource {}

/// Takes the place of the ``Outbox`` while a region is paused, and runs the channels whose ``ChannelAccess`` allows that.
struct ReadOnlyOutbox: DeliverySource {
    /// No real session has this number, so `apply` refuses every command that carries it.
    static let session: UInt64 = 0

    private let localCluster: LocalClusterContext
    private let region: String
    private var channels: [any DeliveryChannel] = []
    /// The channel that awaits a response. It then rejoins ``channels`` at the end, so that all take turns.
    private var waitingChannel: (any DeliveryChannel)?

    /// Sends nothing unless this cluster has paused the region.
    init(to region: String, in mode: LinkMode, of localCluster: LocalClusterContext) {
        self.localCluster = localCluster
        self.region = region
        guard mode.isPaused else { return }
        for channelType in localCluster.channelTypes where channelType.access != .session {
            channels.append(channelType.init(to: region, of: localCluster))
        }
    }

    mutating func nextDelivery() async throws -> Delivery? {
        let isAccepted = try localCluster.store.replicas.isSuccessionAccepted(by: region)
        for index in channels.indices where isAccepted || type(of: channels[index]).access == .fromCopy {
            guard let request = try await channels[index].nextRequest() else { continue }
            let channel = channels.remove(at: index)
            waitingChannel = channel
            return Delivery(session: Self.session, kind: type(of: channel).kind, batch: request)
        }
        try await localCluster.runtime.sleep(for: Outbox.pollInterval)
        return nil
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        guard var channel = waitingChannel.take() else { return }
        try await channel.handleResponse(response)
        channels.append(channel)
    }
}
