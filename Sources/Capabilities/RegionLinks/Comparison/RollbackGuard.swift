internal import API
internal import ByteCodec
internal import Crypto
internal import Logging
internal import NIOCore
internal import Replicas
internal import State

/// Keeps a cluster whose disks were rolled back from overwriting what it had delivered (regions.md R10).
///
/// A session starts by reading the region's `DeliveryCheckpoint`. If that is ahead of this cluster's own, nothing is
/// delivered until a comparison finds no loss, or the operator accepts it. Only the next checkpoint ends that hold, so
/// every session before it holds too.
struct RollbackGuard: Sendable {
    private enum State {
        case unchecked
        case comparing(ComparisonChannel)
        case passed
    }

    /// Limits the checkpoints under steady writes, since each costs both clusters a log entry.
    static let checkpointInterval = Duration.seconds(5)

    private let region: String
    private let session: UInt64
    private let localCluster: LocalClusterContext
    private var state = State.unchecked
    /// The highest number that either region has.
    private var lastNumber: UInt64 = 0
    /// Starts as true, since the previous session may have ended before its last checkpoint.
    private var needsCheckpoint = true
    /// `Applier.accountChangeIndex` as last seen. It covers the changes of identities and KMS keys.
    private var accountChangeIndex: UInt64 = 0
    private var nextCheckpointAt: ContinuousClock.Instant

    init(to region: String, session: UInt64, of localCluster: LocalClusterContext) {
        self.region = region
        self.session = session
        self.localCluster = localCluster
        nextCheckpointAt = localCluster.runtime.now
    }

    var holdsDeliveries: Bool { if case .comparing = state { true } else { false } }

    mutating func recordDelivery() { needsCheckpoint = true }

    /// Returns the request that must precede any other, if there is one.
    mutating func nextRequest() async throws -> Delivery? {
        switch state {
        case .unchecked:
            return try localCluster.store.comparisons.canCompare(with: region) ? request(storing: nil) : nil
        case .comparing(var channel) where channel.isResolvingRollback:
            let request = try await channel.nextRequest()
            state = .comparing(channel)
            return request.map { Delivery(session: session, kind: ComparisonChannel.kind, batch: $0) }
        case .comparing, .passed:
            state = .passed
            let index = localCluster.state.applier.accountChangeIndex
            if exchange(&accountChangeIndex, with: index) != index { needsCheckpoint = true }
            guard needsCheckpoint, localCluster.runtime.now >= nextCheckpointAt else { return nil }
            needsCheckpoint = false
            nextCheckpointAt = localCluster.runtime.now + Self.checkpointInterval
            lastNumber &+= 1
            let checkpoint = DeliveryCheckpoint(timeline: try localCluster.store.timeline().id, number: lastNumber)
            try await Self.propose(.recordSentCheckpoint(region: region, checkpoint), in: localCluster)
            return request(storing: checkpoint)
        }
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        switch state {
        case .unchecked: try check(try DeliveryCheckpoint(decoding: response.readableBytesSpan))
        case .comparing(var channel):
            await channel.handleResponse(response)
            state = .comparing(channel)
        case .passed: break
        }
    }

    private mutating func check(_ received: DeliveryCheckpoint) throws {
        let sent = try localCluster.store.comparisons.checkpoint(.sent, of: region)
        lastNumber = max(sent.number, received.number)
        // A cluster on another timeline has been compared by its resume.
        guard received.number > sent.number, try received.timeline == localCluster.store.timeline().id else {
            state = .passed
            return
        }
        localCluster.logger.warning(
            "this cluster's state was rolled back, so deliveries wait for a comparison",
            metadata: ["region": "\(region)"])
        var channel = ComparisonChannel(to: region, of: localCluster)
        channel.isAfterRollback = true
        state = .comparing(channel)
    }

    private func request(storing checkpoint: DeliveryCheckpoint?) -> Delivery {
        var bytes: [UInt8] = []
        bytes.write(checkpoint)
        return Delivery(session: session, kind: .checkpoint, batch: SecretBytes(copying: bytes.span.bytes))
    }

    /// Stores the request's checkpoint. If it has none, responds with the stored one.
    static func answer(_ delivery: Delivery, from region: String, in localCluster: LocalClusterContext) async throws
        -> ByteBuffer
    {
        let checkpoint = try ByteReader.decode(delivery.batch.bytes) { reader throws(DecodingFailure) in
            try reader.optional(DeliveryCheckpoint.init(from:))
        }
        // This node has begun the session, and so sees all earlier checkpoints.
        guard let checkpoint else {
            return ByteBuffer(bytes: try localCluster.store.comparisons.checkpoint(.received, of: region).encoded)
        }
        try await propose(
            .recordReceivedCheckpoint(region: region, session: delivery.session, checkpoint), in: localCluster)
        return ByteBuffer()
    }

    private static func propose(_ command: ComparisonCommand, in localCluster: LocalClusterContext) async throws {
        if let refusal = RegionRefusal(try await localCluster.handle.propose(Command(command))) { throw refusal }
    }
}
