internal import AuditRecords
internal import AuditTrail
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Processes
internal import Raft
internal import State

/// Synchronizes a node's audit trail with the replicated state once a second: writes the node's pending records from
/// the state to the trail, then anchors the trail's head in the state.
struct Anchoring: Sendable {
    private let trail: Trail
    private let member: ClusterMember
    private let store: StateStore
    /// The last anchor that this process is known to have set.
    private(set) var anchored = ChainHead.empty
    /// Pending records that are already in the trail, but not yet cleared from the state.
    private var clearable: Set<PendingAuditRecords.Key> = []

    init(_ trail: Trail, _ member: ClusterMember, _ store: StateStore) {
        self.trail = trail
        self.member = member
        self.store = store
    }

    /// - Returns: The range of records found to be lost, and whether more pending records are waiting.
    mutating func step() async throws -> (loss: ClosedRange<UInt64>?, hasMore: Bool) {
        let own = member.node.id
        let receipts = trail.receipts.take()
        if member.node.board.featureLevel >= .v0_8 {
            clearable.formUnion(receipts.map { PendingAuditRecords.Key(node: own, request: $0) })
        }
        // The leader also writes the pending records of permanently removed nodes.
        let removedNodes =
            member.node.board.facts.role == .leader ? try store.nodes().filter { $0.state != .active }.map(\.id) : []
        for node in [own] + removedNodes where !trail.isFailing { try await writePendingRecords(for: node) }
        var confirmedHead = try await trail.receipts.beginAnchor()
        defer { trail.receipts.endAnchor(at: confirmedHead) }
        if let confirmedHead { anchored = confirmedHead }
        // If this node's copy of the state is stale, the command is rejected.
        let former = try confirmedHead ?? store.auditAnchor(of: own).head
        let loss = former == anchored ? nil : try await runBlocking { [trail] in try trail.loss(against: former) }
        let head = trail.head
        let keys = Array(clearable.prefix(AnchorTrail.clearedMax))
        guard head != anchored || !keys.isEmpty else { return (nil, false) }
        confirmedHead = nil
        guard
            try await member.change(
                .anchorTrail(AnchorTrail(of: own, from: former, to: head, loss: loss, cleared: keys))) == .done
        else { return (nil, false) }
        anchored = head
        confirmedHead = head
        clearable.subtract(keys)
        return (loss, keys.count > AnchorTrail.clearedMax / 2)
    }

    private mutating func writePendingRecords(for node: NodeID) async throws {
        let (keys, records) = try await runBlocking { [self] in try recordsToWrite(from: node) }
        let eventLoop = MultiThreadedEventLoopGroup.singleton.any()
        for written in records.map({ trail.append($0, on: eventLoop) }) {
            guard try await written.get() else { return }
        }
        clearable.formUnion(keys)
    }

    /// Returns the records to write, and the keys of the pending entries that can be cleared afterwards. Most entries
    /// belong to calls that have already written their own record.
    private func recordsToWrite(from node: NodeID) throws -> ([PendingAuditRecords.Key], [AuditRecord]) {
        let isOwn = node == member.node.id
        let pendingEntries = try store.pendingAuditRecords(of: node, limit: AnchorTrail.clearedMax)
            .filter { !clearable.contains($0.key) && !($0.key.isCallKey && progress(of: $0, isOwn: isOwn) == .recent) }
        guard let start = pendingEntries.map(\.recordCount).min() else { return ([], []) }
        let requests =
            pendingEntries.compactMap(\.call?.request) + pendingEntries.flatMap(\.systemEvents).map(\.request)
        // Has an entry for each request that is already in the trail; the value says whether its outcome is known.
        var hasKnownOutcome = isOwn ? try trail.find(Set(requests), after: start) : [:]
        var keys = [PendingAuditRecords.Key]()
        var records = [AuditRecord]()
        for entry in pendingEntries {
            if var call = entry.call, hasKnownOutcome[call.request] != true {
                if hasKnownOutcome[call.request] == nil, progress(of: entry, isOwn: isOwn) != .finished { continue }
                call.fields.add(.outcome, AuditOutcome.ok.rawValue)
                call.fields.add(.addendum, hasKnownOutcome[call.request] == nil ? "SERVICE_OUTAGE" : "UPDATED_DATA")
                records.append(call)
                hasKnownOutcome[call.request] = true
            }
            records += entry.systemEvents.filter { hasKnownOutcome[$0.request] == nil }
            keys.append(entry.key)
        }
        return (keys, records.sorted { $0.time < $1.time })
    }

    /// Another node's calls count as finished, since that node has been removed.
    private func progress(of entry: PendingAuditRecords, isOwn: Bool) -> CallProgress {
        guard isOwn, let call = entry.call else { return .finished }
        return CallProgress(
            of: call, after: entry.recordCount, opening: trail.atStartup, hasMissed: trail.missedCount > 0,
            now: member.node.clock.now.millisecondsSince1970)
    }
}
