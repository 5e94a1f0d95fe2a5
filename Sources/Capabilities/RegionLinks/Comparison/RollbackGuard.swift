internal import API
internal import ByteCodec
internal import Crypto
internal import Logging
internal import NIOCore
internal import RecoveryRules
internal import Replicas
internal import State

/// Keeps a cluster that has started from older disks from overwriting what it had delivered (regions.md R29).
///
/// A session starts by reading the region's `DeliveryCheckpoint`. If that is ahead of this cluster's own, nothing is
/// delivered until a comparison finds no loss. If it finds one, the cluster is reverted, and needs a resume.
struct RollbackGuard: Sendable {
    private enum State {
        case unchecked
        case comparing(RegionComparison)
        case reverted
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

    var holdsDeliveries: Bool {
        switch state {
        case .comparing, .reverted: true
        case .unchecked, .passed: false
        }
    }

    mutating func recordDelivery() { needsCheckpoint = true }

    /// Returns the request that must precede any other, if there is one.
    mutating func nextRequest() async throws -> Delivery? {
        switch state {
        case .unchecked: return Self.request(storing: nil, in: session)
        case .comparing(let comparison):
            localCluster.store.revertChecks.recordProgress()
            let request = try await localCluster.runtime.runBlocking { try comparison.nextRequest() }
            return Delivery(session: session, kind: .comparison, batch: SecretBytes(copying: request.span.bytes))
        case .reverted:
            try await localCluster.heed(.newer, of: region)
            return nil
        case .passed:
            let index = localCluster.state.applier.accountChangeIndex
            if exchange(&accountChangeIndex, with: index) != index { needsCheckpoint = true }
            guard needsCheckpoint, localCluster.runtime.now >= nextCheckpointAt else { return nil }
            needsCheckpoint = false
            nextCheckpointAt = localCluster.runtime.now + Self.checkpointInterval
            lastNumber &+= 1
            let checkpoint = DeliveryCheckpoint(timeline: try localCluster.store.timeline().id, number: lastNumber)
            try await Self.propose(.recordSentCheckpoint(region: region, checkpoint), in: localCluster)
            return Self.request(storing: checkpoint, in: session)
        }
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        switch state {
        case .unchecked: try await check(try DeliveryCheckpoint(decoding: response.readableBytesSpan))
        case .comparing(let comparison):
            let bytes = [UInt8](response.readableBytesView)
            guard !bytes.isEmpty else { throw RegionRefusal.unavailable }
            state = try await localCluster.runtime.runBlocking { [store = localCluster.store, region] in
                var comparison = comparison
                try comparison.handleResponse(bytes)
                guard comparison.isFinished else { return State.comparing(comparison) }
                let differences = try comparison.differences() + [store.comparisons.rollbackNotice(for: region)]
                return differences.contains(where: \.isLoss) ? .reverted : .passed
            }
        case .reverted, .passed: break
        }
    }

    private mutating func check(_ received: DeliveryCheckpoint) async throws {
        // Another node of this same cluster may have raised the counter since the session began.
        if try localCluster.store.comparisons.isAhead(received, of: region) { try await localCluster.handle.catchUp() }
        let sent = try localCluster.store.comparisons.checkpoint(.sent, of: region)
        lastNumber = max(sent.number, received.number)
        guard try localCluster.store.comparisons.isAhead(received, of: region) else {
            state = .passed
            return
        }
        localCluster.logger.warning(
            "this cluster's state was rolled back, so deliveries wait for a comparison",
            metadata: ["region": "\(region)"])
        var random = localCluster.runtime.makeRandomGenerator()
        var comparison = RegionComparison(of: localCluster.store, with: region, for: .resume, using: &random)
        comparison.isAfterRollback = true
        state = .comparing(comparison)
    }

    static func request(storing checkpoint: DeliveryCheckpoint?, in session: UInt64) -> Delivery {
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
