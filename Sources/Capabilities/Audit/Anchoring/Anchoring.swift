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
///
/// It keeps running while auditing is off, so that no record stays pending.
struct Anchoring: Sendable {
    /// How many rounds in a row may skip the pending records, before one requests a commit.
    private static let skippedRoundsMax = 5

    private let trail: Trail
    private let copies: TrailCopies
    private let clusterMember: ClusterMember
    private let store: StateStore
    /// The last anchor that this process is known to have set.
    private(set) var lastAnchoredHead = ChainHead.empty
    private var clearableKeys = ClearableKeys()
    /// The anchor in the state, while it is withheld from ``Receipts``. Writes then send no anchors of their own, which
    /// would clear pending records at once.
    private var withheldHead: ChainHead?
    /// Until this log index is visible, the state still shows the records that the last anchor has cleared.
    private var clearedAtIndex: UInt64 = 0
    private var skippedRoundCount = 0

    init(_ trail: Trail, _ copies: TrailCopies, _ clusterMember: ClusterMember, _ store: StateStore) {
        self.trail = trail
        self.copies = copies
        self.clusterMember = clusterMember
        self.store = store
    }

    /// Writes the records of answered writes that a crash or a disk error has kept from the trail.
    mutating func recoverEarlyAnswers() async throws {
        let answers = trail.earlyAnswers
        guard answers.needsRecovery else { return }
        var isComplete = false
        defer { trail.endRecovery(of: answers, isComplete: isComplete) }
        // After a restart, only a majority knows which entries of the log were committed. Without one, searches report
        // the gap.
        guard (try? await clusterMember.stateHandle.catchUpUnlessStalled()) != nil else { return }
        isComplete = try await writePendingRecords(for: clusterMember.node.id, dropped: answers.dropped)
    }

    /// - Parameter survivingCount: How many of the trail's records also exist outside this node. Later ones stay
    ///   pending. With nil, the trail alone suffices.
    /// - Returns: In `loss`, the records that the previous anchor covers but the trail no longer has; in `hasMore`,
    ///   whether more pending records are waiting.
    mutating func synchronize(survivingCount: UInt64?) async throws -> (loss: ClosedRange<UInt64>?, hasMore: Bool) {
        let localNodeID = clusterMember.node.id
        let receipts = trail.receipts.take()
        let keys = receipts.map { PendingAuditRecords.Key(node: localNodeID, requestID: $0) }
        clearableKeys.insert(keys, trailLength: trail.head.count)
        // The leader also writes the pending records of permanently removed nodes.
        let removedNodes =
            clusterMember.node.board.facts.role == .leader
            ? try store.nodes().filter { $0.state != .active }.map(\.id) : []
        if await isLastAnchorVisible() {
            for node in [localNodeID] + removedNodes where !trail.isFailing { try await writePendingRecords(for: node) }
        }
        var confirmedHead = try await trail.receipts.beginAnchor() ?? withheldHead
        defer {
            withheldHead = survivingCount == nil ? nil : confirmedHead
            trail.receipts.endAnchor(at: survivingCount == nil ? confirmedHead : nil)
        }
        if let confirmedHead {
            lastAnchoredHead = confirmedHead
        } else {
            await clusterMember.stateHandle.waitUntilVisibleOrStalled()
        }
        // If this node's copy of the state is stale, so is `previousAnchor`, and the anchor command below is rejected.
        let previousAnchor = try confirmedHead ?? store.auditAnchor(of: localNodeID).head
        let lostRecords =
            previousAnchor == lastAnchoredHead
            ? nil : try await runBlocking { [trail] in try trail.missingRecords(against: previousAnchor) }
        let head = trail.head
        let keysToClear = clearableKeys.nextBatch(survivingCount: survivingCount ?? .max)
        guard head != lastAnchoredHead || !keysToClear.isEmpty else { return (nil, false) }
        confirmedHead = nil
        let anchor = AnchorTrailCommand(
            of: localNodeID, from: previousAnchor, to: head, missingRange: lostRecords, clearedKeys: keysToClear)
        guard try await clusterMember.stateHandle.propose(.anchorTrail(anchor)) == .done else { return (nil, false) }
        if !anchor.onlyAdvancesHead { clearedAtIndex = clusterMember.node.applier.appliedIndex }
        // Only a backlog justifies a commit, which would otherwise cut every transaction of a busy node short.
        let hasMore = keysToClear.count > AnchorTrailCommand.clearedKeysMax / 2
        if hasMore { await clusterMember.stateHandle.waitUntilVisible() }
        lastAnchoredHead = head
        confirmedHead = head
        clearableKeys.remove(keysToClear)
        return (lostRecords, hasMore)
    }

    /// Whether this round may look for pending records. A busy node does so after each of its commits.
    private mutating func isLastAnchorVisible() async -> Bool {
        if skippedRoundCount >= Self.skippedRoundsMax { await clusterMember.stateHandle.waitUntilVisibleOrStalled() }
        let isVisible = clusterMember.node.applier.visibleIndex >= clearedAtIndex
        skippedRoundCount = isVisible ? 0 : skippedRoundCount + 1
        return isVisible
    }

    /// - Parameter dropped: Requests that will not write their own records.
    /// - Returns: Whether the trail now has the records of all finished calls.
    @discardableResult
    private mutating func writePendingRecords(for node: NodeID, dropped: Set<AuditID> = []) async throws -> Bool {
        // Read before the files are searched, since a hung write may still add its records.
        let wasFailing = trail.isFailing
        let ((keys, records), entries) = try await runBlocking { [self] in
            let entries = try clearableKeys.otherPendingRecords(of: node, in: store)
            return (try recordsToWrite(among: entries, from: node, dropped: dropped), entries)
        }
        guard records.isEmpty || !wasFailing else { return false }
        let eventLoop = MultiThreadedEventLoopGroup.singleton.any()
        for appendResult in records.map({ trail.append($0, on: eventLoop) }) {
            guard try await appendResult.get() else { return false }
        }
        clearableKeys.insert(keys, trailLength: trail.head.count)
        // After the clock was set back, a call of the previous process may still be taken for a running one.
        return entries.count < AnchorTrailCommand.clearedKeysMax
            && entries.allSatisfy { $0.trailLength > trail.atStartup.count || clearableKeys.contains($0.key) }
    }

    /// Returns the records to write, and the keys of the pending entries that can be cleared afterwards. Most entries
    /// belong to calls that have already written their own record.
    private func recordsToWrite(among entries: [PendingAuditRecords], from node: NodeID, dropped: Set<AuditID>) throws
        -> ([PendingAuditRecords.Key], [AuditRecord])
    {
        let isLocalNode = node == clusterMember.node.id
        func progress(of entry: PendingAuditRecords) -> CallProgress {
            // Another node's calls count as finished, since that node has been removed.
            guard isLocalNode, let call = entry.callRecord, !dropped.contains(call.requestID) else { return .finished }
            return CallProgress(
                of: call, after: entry.trailLength, trailAtStartup: trail.atStartup,
                hasMissedRecords: trail.missedCount > 0, now: clusterMember.node.clock.now.millisecondsSince1970)
        }
        let pendingEntries = entries.filter { !($0.key.isCallKey && progress(of: $0) == .awaitingReceipt) }
        guard let searchStart = pendingEntries.map(\.trailLength).min() else { return ([], []) }
        let requestIDs =
            pendingEntries.compactMap(\.callRecord?.requestID) + pendingEntries.flatMap(\.systemEvents).map(\.requestID)
        // Has an entry for each request that is already in the trail; the value says whether its outcome is known.
        // Without a readable copy of a removed node's trail, all its records are written; searches skip duplicates.
        var hasKnownOutcome =
            isLocalNode
            ? try trail.findRequests(Set(requestIDs), after: searchStart)
            : (try? copies[ChainID(node: node.raw)]?.reader.findRequests(Set(requestIDs), after: searchStart)) ?? [:]
        var keys = [PendingAuditRecords.Key]()
        var records = [AuditRecord]()
        for entry in pendingEntries {
            if var call = entry.callRecord, hasKnownOutcome[call.requestID] != true {
                if hasKnownOutcome[call.requestID] == nil, progress(of: entry) != .finished { continue }
                call.fields.add(.outcome, AuditOutcome.ok.rawValue)
                call.fields.add(.addendum, hasKnownOutcome[call.requestID] == nil ? "SERVICE_OUTAGE" : "UPDATED_DATA")
                records.append(call)
                hasKnownOutcome[call.requestID] = true
            }
            records += entry.systemEvents.filter { hasKnownOutcome[$0.requestID] == nil }
            keys.append(entry.key)
        }
        for index in records.indices where !isLocalNode {
            records[index].fields.markAsSubstitute(
                forRemovedNode: node.raw, term: clusterMember.node.board.facts.term.raw)
        }
        return (keys, records.sorted { $0.time < $1.time })
    }
}
