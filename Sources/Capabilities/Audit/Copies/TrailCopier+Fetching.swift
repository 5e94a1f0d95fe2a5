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
            guard retention.copyByteCount != 0 else { continue }
            for node in nodesToCopy { _ = scheduleRound(for: node) }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    /// The other cluster members, plus removed nodes whose records some node still holds.
    private var nodesToCopy: Set<UInt64> { Set(peersToAsk + knownChains.map(\.chain.node)).subtracting([localNodeID]) }

    /// Returns once this node has fetched what the other nodes held at the time of the call.
    func catchUp(leaving node: UInt64) async {
        guard retention.copyByteCount != 0, node != localNodeID else { return }
        await scheduleRound(for: node).value
        await refreshKnownChains()
        for task in nodesToCopy.map(scheduleRound) { await task.value }
        // Keep fetching briefly: the leaving node serves calls until it learns of its removal, and its peer connections
        // are closed right after that.
        Task {
            for _ in 0..<40 where (try? await Task.sleep(for: .milliseconds(50))) != nil {
                await scheduleRound(for: node).value
            }
        }
    }

    /// Returns a fetch round that starts after this call, reusing a queued round if there is one.
    private func scheduleRound(for node: UInt64) -> Task<Void, Never> {
        state.withLock { state in
            if let latestRound = state.fetchRounds[node], latestRound.isWaiting { return latestRound.task }
            let previousTask = state.fetchRounds[node]?.task
            let task = Task {
                await previousTask?.value
                let isClosed = self.state.withLock { state in
                    state.fetchRounds[node]?.isWaiting = false
                    return state.isClosed
                }
                guard !isClosed else { return }
                var problem: String?
                do { try await fetchAll(of: node) } catch { problem = "\(error)" }
                self.state.withLock { $0.copyProblems[node] = problem }
            }
            state.fetchRounds[node] = (task, true)
            return task
        }
    }

    private func fetchAll(of node: UInt64) async throws {
        try await fetchCurrentChain(of: node)
        for storedChain in knownChains
        where storedChain.chain.node == node && storedChain.chain.branch != nil && storedChain.holder != localNodeID {
            let copy = try await open(storedChain.chain)
            if storedChain.isBetter(than: copy.storedChain(onNode: localNodeID)) {
                try await fetch(copy, from: storedChain.holder)
            }
        }
    }

    private func fetchCurrentChain(of node: UInt64) async throws {
        let copy = try await open(ChainID(node: node))
        func remoteChains(_ storedChains: [StoredChain]) -> [StoredChain] {
            storedChains.filter { $0.chain == copy.chain && $0.holder != localNodeID }
        }
        // Other holders may have older records than the node itself.
        if copy.reader.head == .empty, try anchor(of: node) != .empty {
            let oldestFirst = remoteChains(await refreshKnownChains(unlessWithin: .seconds(1))).filter {
                !$0.contradictsAnchor
            }
            .sorted { $0.first < $1.first }
            if let oldest = oldestFirst.first,
                !oldestFirst.contains(where: { $0.isOriginal && $0.first == oldest.first })
            {
                try await fetch(copy, from: oldest.holder)
            }
        }
        let isReachable = try await fetch(copy, from: node)
        state.withLock { if isReachable { $0.reachableNodes.insert(node) } else { $0.reachableNodes.remove(node) } }
        guard !isReachable else { return }
        for storedChain in remoteChains(knownChains)
        where !storedChain.isOriginal && storedChain.isBetter(than: copy.storedChain(onNode: localNodeID)) {
            try await fetch(copy, from: storedChain.holder)
        }
    }

    func open(_ chain: ChainID) async throws -> TrailCopy {
        if let copy = copies[chain] { return copy }
        return try await copyWriteLimiter.run { [self] in
            try copies.open(chain, anchoredCount: try anchor(of: chain.node).count)
        }
    }

    /// Fetches batches up to the head that the source reported first, so that a busy source gets few requests for large
    /// batches.
    ///
    /// - Returns: Whether the source answered.
    @discardableResult
    private func fetch(_ copy: TrailCopy, from source: UInt64) async throws -> Bool {
        var targetCount: UInt64? = nil
        var acceptsCompressed: Bool = true
        var hasBranched: Bool = false
        while copy.reader.head.count < targetCount ?? .max, !state.withLock({ $0.isClosed }) {
            var position = copy.position
            position.takesPacked = exchange(&acceptsCompressed, with: true)
            guard let batch = try? await fetchBatch(of: copy.chain, after: position, from: source) else { return false }
            targetCount = targetCount ?? batch.head.count
            let skipsRecords = position.head != .empty && batch.firstRecord ?? 0 > position.head.count + 1
            if skipsRecords, source == copy.chain.node, try await bridgeGap(of: copy, to: source) { continue }
            do {
                if batch.diverges {
                    // Only the chain's own node, or a better copy, can prove that this copy has records that the node
                    // has lost.
                    let isSourceBehind =
                        source != copy.chain.node && batch.head.count < position.head.count
                        && !copy.storedChain(onNode: localNodeID).contradictsAnchor
                    guard copy.chain.branch == nil, !isSourceBehind, !exchange(&hasBranched, with: true) else { break }
                    try await branch(copy, after: try await commonHead(of: copy, and: source, batch))
                } else if batch.bytes.isEmpty {
                    break
                } else {
                    try await copyWriteLimiter.run { [self] in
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
            } catch TrailCopy.Refusal.notAuthentic where batch.isCompressed {
                acceptsCompressed = false
            }
        }
        return true
    }

    /// Fetches records that the source has deleted or cannot read from another holder. Returns whether the copy grew.
    private func bridgeGap(of copy: TrailCopy, to source: UInt64) async throws -> Bool {
        let initialCount = copy.reader.head.count
        for storedChain in await refreshKnownChains()
        where storedChain.chain == copy.chain && ![localNodeID, source].contains(storedChain.holder)
            && !storedChain.contradictsAnchor
        {
            guard storedChain.first <= initialCount + 1, storedChain.head.count > initialCount else { continue }
            try await fetch(copy, from: storedChain.holder)
            if copy.reader.head.count > initialCount { return true }
        }
        return false
    }

    private func fetchBatch(of chain: ChainID, after position: CopyPosition, from source: UInt64) async throws
        -> CopyBatch
    {
        var (batch, bytes): (CopyBatch, [UInt8]) = try CopyAnswer.decode(
            try await send(.batch(chain, after: position, holder: localNodeID), to: source))
        batch.bytes = bytes
        return batch
    }

    /// Finds the last record that this copy and the source share. Equal chain hashes prove that all earlier records are
    /// equal, which allows a binary search.
    private func commonHead(of copy: TrailCopy, and source: UInt64, _ sourceBatch: CopyBatch) async throws -> ChainHead?
    {
        func sharedHead(_ record: UInt64) async throws -> ChainHead? {
            let sourceAnswer: ChainHeadAnswer = try await sendAndDecode(source, .head(copy.chain, at: record))
            return try await read(copy.chain) { try $0.head(at: record) } == sourceAnswer.head ? sourceAnswer.head : nil
        }
        let localChain = copy.storedChain(onNode: localNodeID)
        var low = max(localChain.first, sourceBatch.oldest, 1) - 1
        var high = min(localChain.head.count, sourceBatch.head.count)
        guard low <= high, var lastSharedHead = try await sharedHead(low) else { return nil }
        while low < high, case let middle = low + (high - low + 1) / 2 {
            if let head = try await sharedHead(middle) {
                low = middle
                lastSharedHead = head
            } else {
                high = middle - 1
            }
        }
        return lastSharedHead
    }

    /// Moves the copy's records after `commonHead` to a branch, since their node no longer has them, and logs a
    /// warning.
    private func branch(_ copy: TrailCopy, after commonHead: ChainHead?) async throws {
        guard
            let branchedChain = try await copyWriteLimiter.run({ [copies] in try copies.branch(copy, after: commonHead)
            })?.storedChain(
                onNode: localNodeID)
        else { return }
        logger.warning(
            "a node no longer has some of its audit records; this node keeps its copy of them",
            metadata: [
                "of_node": "\(branchedChain.chain.node)",
                "records": "\(branchedChain.first)...\(branchedChain.head.count)",
                "folder": "\(branchedChain.chain.directoryName)",
            ])
    }

    private func checkFreeSpace() throws {
        try copies.createDirectory()
        let (freeByteCount, sharesStateDisk) = try copies.freeSpace(comparingDeviceWith: directory.path)
        // On the state's disk, leave twice the reserve below which the node refuses writes, so that the state has room
        // to grow before the copies trigger that limit.
        let requiredByteCount = Self.marginByteCount + (sharesStateDisk ? 2 * reserveByteCount : 0)
        guard freeByteCount >= requiredByteCount else {
            throw CommandFailure("less than \(requiredByteCount >> 20) MiB are free on their disk")
        }
    }
}
