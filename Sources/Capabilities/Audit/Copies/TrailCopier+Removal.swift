internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Node
internal import State
internal import Synchronization

extension TrailCopier {
    /// Makes the other nodes copy the records that only `node` holds, before it is removed.
    ///
    /// - Returns: Warnings about records that could not be saved.
    /// - Throws: ``CommandFailure`` if copying is making progress but needs more time.
    func copyBeforeRemoval(from node: UInt64) async throws -> [String] {
        let peers = try peers()
        let remainingNodes = (peers + [localNodeID]).filter { $0 != node }
        guard remainingNodes.count == peers.count, !remainingNodes.isEmpty else { return [] }
        // Commits the latest anchors, by which the warnings count records.
        await clusterMember.stateHandle.waitUntilVisibleOrStalled()
        let chainsBefore = await refreshKnownChains()
        let isReachable = node == localNodeID || state.withLock { $0.chainsByNode[node] != nil }
        let didCatchUp = await withTaskGroup(of: Bool.self) { group in
            // Ask only the nodes that answered the refresh.
            let reachableNodes = remainingNodes.filter { other in
                other == localNodeID || state.withLock { $0.chainsByNode[other] != nil }
            }
            for other in reachableNodes { group.addTask { await self.requestCatchUp(on: other, leaving: node) } }
            return await group.allSatisfy { $0 }
        }
        let chainsAfter = await refreshKnownChains()
        func bestCopy(_ chain: ChainID, in chains: [StoredChain]) -> StoredChain? {
            chains.filter { $0.chain == chain && $0.holder != node }.max { $1.isBetter(than: $0) }
        }
        let currentChain = ChainID(node: node)
        guard isReachable, chainsBefore.contains(where: { $0.isOriginal && $0.holder == node }) else {
            return try lostTrailWarning(ofLost: node, bestCopy(currentChain, in: chainsAfter)).map { [$0] } ?? []
        }
        let uncopiedChains = chainsBefore.filter {
            $0.holder == node && $0.head.count > bestCopy($0.chain, in: chainsAfter)?.head.count ?? 0
        }
        if !didCatchUp,
            uncopiedChains.contains(where: {
                bestCopy($0.chain, in: chainsAfter)?.head != bestCopy($0.chain, in: chainsBefore)?.head
            })
        {
            throw CommandFailure(
                "the other nodes are still copying audit records that only node \(node) has; try again in a minute")
        }
        return uncopiedChains.map { storedChain in
            let firstUncopied = max(
                storedChain.first, (bestCopy(storedChain.chain, in: chainsAfter)?.head.count ?? 0) + 1)
            return
                "No other node could copy the audit records \(firstUncopied) to \(storedChain.head.count) of node \(storedChain.chain.node), "
                + "which only node \(node) has; 'conclave status' says why. Keep its data directory."
        }
    }

    /// Sends a catch-up request with its own timeout, because the holder may be this node, whose disk can hang too.
    private func requestCatchUp(on holder: UInt64, leaving node: UInt64) async -> Bool {
        let request = CopyRequest.catchUp(leaving: node)
        let (result, continuation) = AsyncStream.makeStream(of: Bool.self)
        let timer = Task {
            if (try? await Task.sleep(for: .seconds(request.timeoutSeconds))) != nil { continuation.yield(false) }
        }
        defer { timer.cancel() }
        Task { continuation.yield((try? await sendAndDecode(holder, request)) ?? false) }
        return await result.first { _ in true } ?? false
    }

    private func lostTrailWarning(ofLost node: UInt64, _ copy: StoredChain?) throws -> String? {
        let anchoredCount = try anchor(of: node).count
        guard let copy else {
            return anchoredCount == 0
                ? nil
                : "The audit trail of node \(node) could not be saved, and has no copy: at least \(anchoredCount) records are lost."
        }
        return "Node \(node) cannot hand over its audit trail. \(copy.lossDescription(anchoredCount: anchoredCount))"
    }
}

extension StoredChain {
    /// Describes the last record, for example "record 57, of 2026-01-31T12:00:00Z".
    var lastRecordText: String {
        "record \(head.count)" + (lastTime.map { ", of \(UTCTime(millisecondsSince1970: $0).text)" } ?? "")
    }

    /// Describes for the operator where the copy of a lost node's trail ends and how many records are missing.
    func lossDescription(anchoredCount: UInt64) -> String {
        "The copy of its records ends with \(lastRecordText). "
            + (anchoredCount > head.count
                ? "At least \(anchoredCount - head.count) later ones are missing."
                : "Later ones, if it wrote any, are missing.")
    }
}
