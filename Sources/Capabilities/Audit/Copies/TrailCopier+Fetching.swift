internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Logging
internal import Operator
internal import Raft
internal import State
internal import Synchronization

/// Fetches copies from other nodes. Each node's chain is fetched in separate rounds, so a hung node does not delay the
/// others.
extension TrailCopier {
    /// Disk space that copies always leave free, since the node's own trail may be on the same disk.
    private static let marginByteCount = 32 << 20

    func runFetchLoop() async {
        repeat {
            guard isSupported, retention.copyByteCount != 0 else { continue }
            for node in nodesToCopy { _ = scheduleRound(for: node) }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    /// The other members, plus removed nodes whose records some node still holds.
    private var nodesToCopy: Set<UInt64> { Set(peers + holdings.map(\.chain.node)).subtracting([ownNodeID]) }

    /// Returns once this node has fetched what the other nodes held at the time of the call.
    func catchUp(leaving node: UInt64) async {
        guard retention.copyByteCount != 0, node != ownNodeID else { return }
        await scheduleRound(for: node).value
        await refreshHoldings()
        for task in nodesToCopy.map(scheduleRound) { await task.value }
        // Keep fetching briefly: the leaving node serves calls until it learns of its removal, and its links are cut
        // right after that.
        Task {
            for _ in 0..<40 where (try? await Task.sleep(for: .milliseconds(50))) != nil {
                await scheduleRound(for: node).value
            }
        }
    }

    /// Returns a fetch round that starts after this call, reusing a queued round if there is one.
    private func scheduleRound(for node: UInt64) -> Task<Void, Never> {
        state.withLock { state in
            if let last = state.rounds[node], last.isWaiting { return last.task }
            let before = state.rounds[node]?.task
            let task = Task {
                await before?.value
                let isClosed = self.state.withLock { state in
                    state.rounds[node]?.isWaiting = false
                    return state.isClosed
                }
                guard !isClosed else { return }
                var problem: String?
                do { try await fetchAll(of: node) } catch { problem = "\(error)" }
                self.state.withLock { $0.problems[node] = problem }
            }
            state.rounds[node] = (task, true)
            return task
        }
    }

    private func fetchAll(of node: UInt64) async throws {
        try await fetchCurrentChain(of: node)
        for holding in holdings
        where holding.chain.node == node && holding.chain.branch != nil && holding.holder != ownNodeID {
            let copy = try await open(holding.chain)
            if holding.isBetter(than: copy.holding(on: ownNodeID)) { try await fetch(copy, from: holding.holder) }
        }
    }

    private func fetchCurrentChain(of node: UInt64) async throws {
        let copy = try await open(ChainID(node: node))
        func others(_ all: [StoredChain]) -> [StoredChain] {
            all.filter { $0.chain == copy.chain && $0.holder != ownNodeID }
        }
        // Other holders may have older records than the node itself.
        if copy.reader.head == .empty, try anchor(of: node) != .empty {
            let oldestFirst = others(await refreshHoldings(unlessWithin: .seconds(1))).filter { !$0.contradictsAnchor }
                .sorted { $0.first < $1.first }
            if let oldest = oldestFirst.first,
                !oldestFirst.contains(where: { $0.isOriginal && $0.first == oldest.first })
            {
                try await fetch(copy, from: oldest.holder)
            }
        }
        let isReached = try await fetch(copy, from: node)
        state.withLock { if isReached { $0.reachableNodes.insert(node) } else { $0.reachableNodes.remove(node) } }
        guard !isReached else { return }
        for holding in others(holdings) where !holding.isOriginal && holding.isBetter(than: copy.holding(on: ownNodeID))
        {
            try await fetch(copy, from: holding.holder)
        }
    }

    func open(_ chain: ChainID) async throws -> TrailCopy {
        if let copy = copies[chain] { return copy }
        return try await copyDisk.run { [self] in try copies.open(chain, anchored: try anchor(of: chain.node).count) }
    }

    /// Fetches batches up to the head that the source reported first, so that a busy source gets few requests for large
    /// batches.
    ///
    /// - Returns: Whether the source answered.
    @discardableResult
    private func fetch(_ copy: TrailCopy, from source: UInt64) async throws -> Bool {
        var targetCount: UInt64? = nil
        var takesPacked: Bool = true
        var hasBranched: Bool = false
        while copy.reader.head.count < targetCount ?? .max, !state.withLock({ $0.isClosed }) {
            var position = copy.position
            position.takesPacked = exchange(&takesPacked, with: true)
            guard let batch = try? await batch(of: copy.chain, after: position, from: source) else { return false }
            targetCount = targetCount ?? batch.head.count
            let skips = position.head != .empty && batch.first ?? 0 > position.head.count + 1
            if skips, source == copy.chain.node, try await bridgeGap(of: copy, to: source) { continue }
            do {
                if batch.diverges {
                    // Only the chain's own node, or a better copy, can prove that this copy has records that the node
                    // has lost.
                    let isBehind =
                        source != copy.chain.node && batch.head.count < position.head.count
                        && !copy.holding(on: ownNodeID).contradictsAnchor
                    guard copy.chain.branch == nil, !isBehind, !exchange(&hasBranched, with: true) else { break }
                    try await branch(copy, after: try await commonHead(of: copy, and: source, batch))
                } else if batch.bytes.isEmpty {
                    break
                } else {
                    try await copyDisk.run { [self] in
                        try checkFreeSpace()
                        try copy.store(batch)
                    }
                }
            } catch is NodeUnreachable {
                return false
            } catch TrailCopy.Refusal.gap {
                guard copy.chain.branch == nil else { break }
                if source != copy.chain.node, try await bridgeGap(of: copy, to: source) { continue }
                try await branch(copy, after: nil)
            } catch TrailCopy.Refusal.notAuthentic where batch.isPacked {
                takesPacked = false
            }
        }
        return true
    }

    /// Fetches records that the source has deleted or cannot read from another holder. Returns whether the copy grew.
    private func bridgeGap(of copy: TrailCopy, to source: UInt64) async throws -> Bool {
        let count = copy.reader.head.count
        for other in await refreshHoldings()
        where other.chain == copy.chain && ![ownNodeID, source].contains(other.holder) && !other.contradictsAnchor {
            guard other.first <= count + 1, other.head.count > count else { continue }
            try await fetch(copy, from: other.holder)
            if copy.reader.head.count > count { return true }
        }
        return false
    }

    private func batch(of chain: ChainID, after position: CopyPosition, from source: UInt64) async throws -> CopyBatch {
        var (batch, bytes): (CopyBatch, [UInt8]) = try CopyAnswer.decode(
            try await send(.batch(chain, after: position, holder: ownNodeID), to: source))
        batch.bytes = bytes
        return batch
    }

    /// Finds the last record that this copy and the source share. Equal links prove that all earlier records are equal,
    /// which allows a binary search.
    private func commonHead(of copy: TrailCopy, and source: UInt64, _ theirs: CopyBatch) async throws -> ChainHead? {
        func shared(_ record: UInt64) async throws -> ChainHead? {
            let other: ChainHeadAnswer = try await sendAndDecode(source, .head(copy.chain, at: record))
            return try await read(copy.chain) { try $0.head(at: record) } == other.head ? other.head : nil
        }
        let ours = copy.holding(on: ownNodeID)
        var low = max(ours.first, theirs.oldest, 1) - 1
        var high = min(ours.head.count, theirs.head.count)
        guard low <= high, var common = try await shared(low) else { return nil }
        while low < high, case let middle = low + (high - low + 1) / 2 {
            if let head = try await shared(middle) {
                low = middle
                common = head
            } else {
                high = middle - 1
            }
        }
        return common
    }

    private func branch(_ copy: TrailCopy, after common: ChainHead?) async throws {
        guard
            let kept = try await copyDisk.run({ [copies] in try copies.branch(copy, after: common) })?.holding(
                on: ownNodeID)
        else { return }
        logger.warning(
            "a node no longer has some of its audit records; this node keeps its copy of them",
            metadata: [
                "of_node": "\(kept.chain.node)", "records": "\(kept.first)...\(kept.head.count)",
                "folder": "\(kept.chain.folder)",
            ])
    }

    private func checkFreeSpace() throws {
        let (free, isShared) = try copies.prepare(beside: directory.path)
        // Leave twice the reserve, so that the state has room to grow before the copies cause the node to refuse
        // writes.
        let needed = Self.marginByteCount + (isShared ? 2 * reserveByteCount : 0)
        guard free >= needed else {
            throw CommandFailure(description: "less than \(needed >> 20) MiB are free on their disk")
        }
    }
}
