internal import AuditRecords
internal import AuditTrail
internal import Node
internal import Operator
internal import Raft
internal import State
internal import Synchronization
internal import Telemetry

extension TrailCopier {
    /// Housekeeping loop: opens the copies on disk, compresses and prunes their files, and checks copies of unreachable
    /// nodes against their anchors.
    func runHousekeeping() async {
        var (isOpen, prunedAt, compared): (Bool, Int64?, [UInt64: [ChainHead]]) = (false, nil, [:])
        repeat {
            do {
                if !isOpen {
                    for chain in try await copyDisk.run({ [copies] in try copies.storedChains() }) {
                        _ = try await open(chain)
                    }
                    isOpen = true
                }
                for copy in copies.all where copy.chain.branch == nil && copy.reader.head != .empty {
                    let node = copy.chain.node
                    let anchor = try anchor(of: copy.chain.node)
                    let isFollowed =
                        state.withLock { $0.reachableNodes.contains(node) }
                        && !copy.holding(on: ownNodeID).contradictsAnchor
                    guard !isFollowed, case let heads = [anchor, copy.reader.head], compared[node] != heads else {
                        continue
                    }
                    try await copyDisk.run { try copy.compare(with: anchor) }
                    compared[node] = heads
                    if copy.holding(on: ownNodeID).contradictsAnchor { scheduleCheck(copy.chain) }
                }
                if !copies.holdings(on: ownNodeID).isEmpty {
                    prunedAt = try await copyDisk.run { [self, prunedAt] in try packAndPrune(after: prunedAt) }
                }
                state.withLock { $0.housekeepingProblem = nil }
            } catch {
                state.withLock { $0.housekeepingProblem = "\(error)" }
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    /// Compresses finished files and deletes those beyond the retention limits.
    ///
    /// - Parameter last: The time of the previous pruning pass.
    /// - Returns: The time of the latest pruning pass, which is `last` if this call skipped it.
    private func packAndPrune(after last: Int64?) throws -> Int64? {
        try copies.findRestoredBranches()
        // A file's age counts from when it was packed, so neither pack nor delete unless the cluster confirms this
        // node's clock.
        let now = WallClock.now
        guard member.node.clock.verdict(on: now) == .confirmed else { return last }
        let time = now.millisecondsSince1970
        let members = peers
        // Pruning must still run if packing fails for lack of space.
        let packing = Result { try copies.pack(at: time) { !members.contains($0) } }
        if case .success(false) = packing, let last, abs(time - last) < 3_600_000 { return last }
        // By default, allow one trail's size limit for each member's copy, and one more for all removed nodes together.
        let hasRemoved = copies.holdings(on: ownNodeID).contains { !members.contains($0.chain.node) }
        let limit = retention.copyByteCount ?? retention.byteCount * max(1, members.count + (hasRemoved ? 1 : 0))
        let remainingByteCount = try copies.prune(toByteCount: limit, oldest: time - Int64(retention.days) * 86_400_000)
        { chain, records, reason in
            guard let trail, trail.isInUse else { return }
            let details: KeyValuePairs<String, String?> = [
                "node": "\(chain.node)", "from": "\(records.lowerBound)", "through": "\(records.upperBound)",
                "reason": reason,
            ]
            trail.recordEvent(AuditFields(.act, "AuditCopiesDeleted", details).with(.ok))
        }
        state.withLock { $0.byteCount = remainingByteCount }
        _ = try packing.get()
        return time
    }
}
