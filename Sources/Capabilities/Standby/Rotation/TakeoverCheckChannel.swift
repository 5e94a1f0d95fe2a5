internal import ByteCodec
internal import Crypto
internal import Keyring
internal import LMDB
internal import NIOCore
package import RegionLinks
package import Replicas
internal import State

/// Asks a standby region whether it has taken over items for which this region is still the primary: after a node has
/// started, after a sign of a takeover, and while this cluster is reverted. The request is a `TakeoverQuestion`, and the
/// response is one flag.
///
/// After a "yes", the standby's deliveries claim those secrets, which ends their rotation here. It then answers
/// "no", and the other secrets rotate again.
struct TakeoverCheckChannel: DeliveryChannel {
    static let kind = Delivery.Kind.takeoverCheck
    /// A reverted cluster asks too, since it must not draw clients after a takeover.
    static let access = ChannelAccess.fromCopy
    /// Short, since items that this region still owns are refused until the "no".
    private static let retryInterval = Duration.milliseconds(250)
    private static let readOnlyRetryInterval = Duration.seconds(2)
    /// Follows a "no" that covers only the question's page.
    private static let pageOnlyMarker: UInt8 = 1

    private let region: String
    private let localCluster: LocalClusterContext
    /// The latest request for a check when the first page was sent.
    private var requestedIndex: UInt64 = 0
    /// Where the next page starts; nil between two questions.
    private var cursor: UInt64?
    /// Whether the page was sent outside a session. A "no" then confirms nothing.
    private var isReadOnly = false
    private var retryAt: ContinuousClock.Instant

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        retryAt = localCluster.runtime.now
    }

    mutating func nextRequest() async throws -> SecretBytes? {
        let store = localCluster.store
        let check = try store.standby.takeoverCheck(with: region)
        guard localCluster.runtime.now >= retryAt else { return nil }
        isReadOnly = try !store.replicas.deliveryPermission(to: region, isAhead: false).isAllowed
        if isReadOnly {
            guard !check.hasTakenOver, try store.revert() != nil,
                try store.environment.read({ try store.standby.regionsWithRuleReplicas(in: $0) }).contains(region)
            else { return nil }
        } else if check.confirmedIndex >= check.requestedIndex {
            return nil
        }
        if cursor == nil { requestedIndex = check.requestedIndex }
        // In a session, the new home announces itself.
        let page = try await localCluster.runtime.runBlocking { [region, cursor, isReadOnly] in
            try store.standby.takeoverQuestion(for: region, after: cursor ?? 0, includingAccounts: isReadOnly)
        }
        cursor = page.nextCursor
        let bytes = page.question.encoded
        return SecretBytes(copying: bytes.span.bytes)
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        let isPageOnly = response.readableBytes > 1
        let hasTakenOver = try ByteReader.decode(response.readableBytesSpan) { reader throws(DecodingFailure) -> Bool in
            let flag = try reader.flag()
            if isPageOnly { try reader.expect(Self.pageOnlyMarker) }
            return flag
        }
        if isPageOnly, cursor != nil { return }
        cursor = nil
        retryAt = localCluster.runtime.now + (isReadOnly ? Self.readOnlyRetryInterval : Self.retryInterval)
        if hasTakenOver, try localCluster.store.standby.takeoverCheck(with: region).hasTakenOver { return }
        guard hasTakenOver || !isReadOnly else { return }
        let command: StandbyRotationCommand =
            hasTakenOver
            ? .recordTakeover(region: region) : .confirmNoTakeover(region: region, upToIndex: requestedIndex)
        _ = try await localCluster.handle.proposeAndWait(Command(command))
    }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        let store = localCluster.store
        // Outside a session, the question is repeated and a "no" confirms nothing, so it needs no commit of the state.
        if session != 0 { try await localCluster.handle.catchUp() }
        guard let record = try store.replicas.region(region), session == 0 || record.session == session else {
            throw RegionRefusal.sessionEnded
        }
        guard record.lastPromotion != nil else { return ByteBuffer(bytes: [0]) }
        let question = try TakeoverQuestion(decoding: request.bytes)
        let hasTakenOver = try await localCluster.runtime.runBlocking {
            if try store.standby.hasTakenOver(anyOf: question, from: region) { return true }
            return try store.withIndex(UnannouncedTakeover.self) { index, _ in
                index.entries[UnannouncedTakeover(region: region)] != nil
            }
        }
        return ByteBuffer(bytes: hasTakenOver ? [1] : [0, pageOnlyMarker])
    }
}

extension RegionDialer {
    /// Puts one question of the ``TakeoverCheckChannel`` to the region, and stores nothing.
    package func hasRegionTakenOver(anyOf question: TakeoverQuestion) async throws -> Bool {
        let bytes = question.encoded
        let request = SecretBytes(copying: bytes.span.bytes)
        return try await ask(TakeoverCheckChannel.kind, request).first == 1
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
