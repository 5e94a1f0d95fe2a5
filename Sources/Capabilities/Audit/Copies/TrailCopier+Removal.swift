internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Synchronization

extension TrailCopier {
    /// Makes the other nodes copy the records that only `node` holds, before it is removed.
    ///
    /// - Returns: Warnings about records that could not be saved.
    /// - Throws: ``CommandFailure`` if copying is making progress but needs more time.
    func copyBeforeRemoval(from node: UInt64) async throws -> [String] {
        let others = (peers + [ownNodeID]).filter { $0 != node }
        guard others.count == peers.count, !others.isEmpty else { return [] }
        guard isSupported else {
            let count = try anchor(of: node).count
            let text =
                "The audit trail of node \(node), at least \(count) records, has no copy: copying begins when the upgrade is finished."
            return count == 0 ? [] : ["\(text) Keep its data directory."]
        }
        let before = await refreshHoldings()
        let isReachable = node == ownNodeID || state.withLock { $0.holdings[node] != nil }
        let isDone = await withTaskGroup(of: Bool.self) { group in
            let present = others.filter { other in other == ownNodeID || state.withLock { $0.holdings[other] != nil } }
            for other in present { group.addTask { await self.awaitCatchUp(on: other, leaving: node) } }
            return await group.allSatisfy { $0 }
        }
        let after = await refreshHoldings()
        func best(_ chain: ChainID, in holdings: [StoredChain]) -> StoredChain? {
            holdings.filter { $0.chain == chain && $0.holder != node }.max { $1.isBetter(than: $0) }
        }
        let present = ChainID(node: node)
        guard isReachable, before.contains(where: { $0.isOriginal && $0.holder == node }) else {
            return try warning(ofLost: node, best(present, in: after)).map { [$0] } ?? []
        }
        let unsaved = before.filter { $0.holder == node && $0.head.count > best($0.chain, in: after)?.head.count ?? 0 }
        if !isDone, unsaved.contains(where: { best($0.chain, in: after)?.head != best($0.chain, in: before)?.head }) {
            throw CommandFailure(
                description:
                    "the other nodes are still copying audit records that only node \(node) has; try again in a minute")
        }
        return unsaved.map { holding in
            let first = max(holding.first, (best(holding.chain, in: after)?.head.count ?? 0) + 1)
            return
                "No other node could copy the audit records \(first) to \(holding.head.count) of node \(holding.chain.node), "
                + "which only node \(node) has; 'conclave status' says why. Keep its data directory."
        }
    }

    /// Sends a catch-up request with its own timeout, because the holder may be this node, whose disk can hang too.
    private func awaitCatchUp(on holder: UInt64, leaving node: UInt64) async -> Bool {
        let request = CopyRequest.catchUp(leaving: node)
        let (result, done) = AsyncStream.makeStream(of: Bool.self)
        let timer = Task {
            if (try? await Task.sleep(for: .seconds(request.timeoutSeconds))) != nil { done.yield(false) }
        }
        defer { timer.cancel() }
        Task { done.yield((try? await sendAndDecode(holder, request)) ?? false) }
        return await result.first { _ in true } ?? false
    }

    private func warning(ofLost node: UInt64, _ copy: StoredChain?) throws -> String? {
        let anchored = try anchor(of: node).count
        guard let copy else {
            return anchored == 0
                ? nil
                : "The audit trail of node \(node) could not be saved, and has no copy: at least \(anchored) records are lost."
        }
        return "Node \(node) cannot hand over its audit trail. \(copy.lossDescription(anchored: anchored))"
    }
}

extension StoredChain {
    /// Describes the last record, for example "record 57, of 2026-01-31T12:00:00Z".
    var lastRecord: String {
        "record \(head.count)" + (lastTime.map { ", of \(UTCTime(millisecondsSince1970: $0).text)" } ?? "")
    }

    /// Describes for the operator where the copy of a lost node's trail ends and how many records are missing.
    func lossDescription(anchored: UInt64) -> String {
        "The copy of its records ends with \(lastRecord). "
            + (anchored > head.count
                ? "At least \(anchored - head.count) later ones are missing."
                : "Later ones, if it wrote any, are missing.")
    }
}
