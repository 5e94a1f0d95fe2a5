internal import ByteCodec
internal import Crypto
internal import Keyring
internal import LMDB
internal import NIOCore
internal import RegionLinks
internal import Replicas
internal import State

/// Asks a standby region, after a node of this one has started, whether it has taken over secrets for which this
/// region is still the primary. The request is empty, and the response is one flag.
///
/// After a "yes", the standby's deliveries supersede those secrets, which ends their rotation here. It then answers
/// "no", and the other secrets rotate again.
struct TakeoverCheckChannel: DeliveryChannel {
    static let kind = Delivery.Kind.takeoverCheck
    private static let retryInterval = Duration.seconds(1)

    private let region: String
    private let localCluster: LocalClusterContext
    /// The latest request for a check when the question was sent.
    private var requestedIndex: UInt64 = 0
    private var retryAt: ContinuousClock.Instant

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        retryAt = localCluster.runtime.now
    }

    mutating func nextRequest() throws -> SecretBytes? {
        let check = try localCluster.store.standby.takeoverCheck(with: region)
        guard check.confirmedIndex < check.requestedIndex, localCluster.runtime.now >= retryAt else { return nil }
        requestedIndex = check.requestedIndex
        return SecretBytes(count: 0) { _ in }
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        let hasTakenOver = try ByteReader.decode(response.readableBytesSpan) { reader throws(DecodingFailure) in
            try reader.flag()
        }
        retryAt = localCluster.runtime.now + Self.retryInterval
        if hasTakenOver, try localCluster.store.standby.takeoverCheck(with: region).hasTakenOver { return }
        let command: StandbyRotationCommand =
            hasTakenOver
            ? .recordTakeover(region: region) : .confirmNoTakeover(region: region, upToIndex: requestedIndex)
        _ = try await localCluster.handle.proposeAndWait(Command(command))
    }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        let store = localCluster.store
        try await localCluster.handle.catchUp()
        guard let record = try store.replicas.region(region), record.session == session else {
            throw RegionRefusal.sessionEnded
        }
        guard record.lastPromotion != nil else { return ByteBuffer(bytes: [0]) }
        let hasTakenOver = try await localCluster.runtime.runBlocking {
            try store.withIndex(UnannouncedTakeover.self) { index, _ in
                index.entries[UnannouncedTakeover(region: region)] != nil
            }
        }
        return ByteBuffer(bytes: [hasTakenOver ? 1 : 0])
    }
}

/// Indexes the resources that this region has taken over without `region` knowing yet. Entries have no meaningful
/// timestamp.
private struct UnannouncedTakeover: RowGroup {
    let region: String

    static var table: TableDescription { .replication }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let plaintext = try store.keyring.openRecord(value, table: table.name, key: key.span.bytes)
        let replication = try store.decode(store.tables.replication) {
            try ReplicationRow.replication(decoding: plaintext.span.bytes)
        }
        var groups: [Self: Timestamp] = [:]
        for replica in replication.replicas where replica.conflictPolicy == .takeOver {
            if case .failed(let result) = replica.status, !result.isRetryable { continue }
            groups[Self(region: replica.region)] = Timestamp(millisecondsSince1970: 0)
        }
        return groups
    }
}
