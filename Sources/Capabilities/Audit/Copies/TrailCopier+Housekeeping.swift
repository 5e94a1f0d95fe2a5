internal import AuditRecords
internal import AuditTrail
internal import Node
internal import Operator
internal import Raft
internal import State
internal import Synchronization
internal import Telemetry

extension TrailCopier {
    private typealias PruningPass = (time: Int64, prunesByAge: Bool)

    /// Housekeeping loop: opens the copies on disk, compresses and prunes their files, and checks copies of unreachable
    /// nodes against their anchors.
    func runHousekeeping() async {
        var hasOpenedCopies = false
        var lastPass: PruningPass?
        var comparedHeads: [UInt64: [ChainHead]] = [:]
        repeat {
            do {
                if !hasOpenedCopies {
                    for chain in try await copyWriteLimiter.run({ [copies] in try copies.chainIDsOnDisk() }) {
                        _ = try await open(chain)
                    }
                    hasOpenedCopies = true
                }
                try await checkAnchors(skipping: &comparedHeads)
                if !copies.nonEmptyChains(on: localNodeID).isEmpty {
                    lastPass = try await copyWriteLimiter.run { [self, lastPass] in
                        try compressAndPrune(after: lastPass)
                    }
                }
                state.withLock { $0.housekeepingProblem = nil }
            } catch {
                state.withLock { $0.housekeepingProblem = "\(error)" }
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    /// Compares copies with their anchors, except sound copies of reachable nodes.
    ///
    /// - Parameter comparedHeads: By node, the anchor and the copy's head at the last comparison.
    private func checkAnchors(skipping comparedHeads: inout [UInt64: [ChainHead]]) async throws {
        for copy in copies.all where copy.chain.branch == nil && copy.reader.head != .empty {
            let node = copy.chain.node
            let anchor = try anchor(of: copy.chain.node)
            let tracksReachableNode =
                state.withLock { $0.reachableNodes.contains(node) }
                && !copy.storedChain(onNode: localNodeID).contradictsAnchor
            guard !tracksReachableNode, case let heads = [anchor, copy.reader.head],
                comparedHeads[node] != heads
            else {
                continue
            }
            try await copyWriteLimiter.run { try copy.checkAnchor(with: anchor) }
            comparedHeads[node] = heads
            if copy.storedChain(onNode: localNodeID).contradictsAnchor { scheduleCheck(copy.chain) }
        }
    }

    /// Compresses finished files and deletes those beyond the retention limits.
    ///
    /// - Parameter lastPass: The previous pruning pass.
    /// - Returns: The latest pruning pass, which is `lastPass` if this call skipped it. Nil while pruning waits for a
    ///   sink, so that it resumes at once.
    private func compressAndPrune(after lastPass: PruningPass?) throws -> PruningPass? {
        try copies.findRestoredBranches()
        // A file's age counts from when it was compressed, so neither compress nor delete unless the cluster confirms
        // this node's clock.
        let now = WallClock.now
        guard clusterMember.node.clock.verdict(on: now) == .confirmed else { return lastPass }
        let time = now.millisecondsSince1970
        let ageStart = store.steadyClock.latestTime(now).millisecondsSince1970
        let prunesByAge = try store.permissions(at: now).pruneByAge.isAllowed
        let peerIDs = try peers()
        // Pruning must still run if compression fails for lack of space.
        let compressionResult = Result { try copies.compressClosedFiles(at: ageStart) { !peerIDs.contains($0) } }
        guard try !hasUnforwardedCopies() else {
            _ = try compressionResult.get()
            return nil
        }
        if case .success(false) = compressionResult, let lastPass, abs(time - lastPass.time) < 3_600_000,
            lastPass.prunesByAge == prunesByAge
        {
            return lastPass
        }
        // By default, allow one trail's size limit for each member's copy, and one more for all removed nodes together.
        let hasRemovedNodeCopy = copies.nonEmptyChains(on: localNodeID).contains { !peerIDs.contains($0.chain.node) }
        let limit =
            retention.copyByteCount ?? retention.byteCount * max(1, peerIDs.count + (hasRemovedNodeCopy ? 1 : 0))
        let remainingByteCount = try copies.prune(
            toByteCount: limit, expiryTime: prunesByAge ? time - Int64(retention.days) * 86_400_000 : .min
        ) { chain, records, reason in
            guard let trail, trail.isInUse else { return }
            let details: KeyValuePairs<String, String?> = [
                "node": "\(chain.node)", "from": "\(records.lowerBound)", "through": "\(records.upperBound)",
                "reason": reason,
            ]
            trail.recordEvent(AuditFields(.act, AuditCapabilityAction.auditCopiesDeleted, details).with(.ok))
        }
        state.withLock { $0.copyByteCount = remainingByteCount }
        _ = try compressionResult.get()
        return (time, prunesByAge)
    }
}
