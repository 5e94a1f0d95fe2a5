internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Node
internal import Raft
internal import State
internal import Telemetry

/// Chooses which node's files serve one step of a search: the originals if their node answers and they are undamaged,
/// otherwise the best copy. Steps are addressed by record number, so a search can switch sources between steps without
/// returning a record twice.
struct TrailRouter<Step: ReadingStep> {
    let copier: TrailCopier
    let query: AuditQuery
    let startRecord: UInt64
    let trailRequest: TrailRequest

    private var isBackward: Bool { query.isNewestFirst }

    /// - Parameter chainKey: The trail to read, by ``ChainID/key``.
    /// - Parameter readOriginal: Runs the step on the node that wrote the chain.
    func readStep(in chainKey: UInt64, readOriginal: () async throws -> Step) async throws -> Step {
        var step = try await bestStep(in: chainKey, readOriginal: readOriginal)
        if step.hasDamage == true, try nodeRecord(of: chainKey)?.state != .active {
            // Copies move to other nodes after a removal, so the cached list of holders may lack an intact one.
            await copier.refreshKnownChains()
            step = try await bestStep(in: chainKey, readOriginal: readOriginal)
        }
        if step.hasAcceptedLoss == true, step.gap == nil {
            let node = step.origin ?? chainKey
            let text =
                "Records of node \(node) are left out because an operator has accepted their loss; 'conclave audit verify' lists them."
            step.gap = TrailGap(node: node, text: text, isFailure: false)
        }
        return step
    }

    private func nodeRecord(of chainKey: UInt64) throws -> NodeRecord? {
        try copier.store.nodes().first { $0.id.raw == chainKey }
    }

    private func bestStep(in chainKey: UInt64, readOriginal: () async throws -> Step) async throws -> Step {
        guard let nodeRecord = try nodeRecord(of: chainKey) else {
            let copies = copier.knownChains.filter { $0.chain.branch == chainKey }
            guard let node = copies.first?.chain.node else { return .empty }
            if let (step, _) = await readFromCopies(copies) { return step }
            return emptyStep(
                with: TrailGap(node: node, text: "it has lost some, and their copy cannot be read", isFailure: true))
        }
        guard case .removed(let removedAt) = nodeRecord.state else {
            return try await readActiveNodeStep(of: chainKey, readOriginal: readOriginal)
        }
        let anchoredCount = try copier.anchor(of: chainKey).count
        let removalText =
            "Node \(chainKey) was removed at \(UTCTime(millisecondsSince1970: removedAt.millisecondsSince1970).text)."
        func gap(from time: Int64, _ text: String) -> TrailGap? {
            let overlapsQuery = query.until >= time && query.since <= removedAt.millisecondsSince1970
            return overlapsQuery ? TrailGap(node: chainKey, text: "\(removalText) \(text)", isFailure: false) : nil
        }
        let copies = await copies(of: chainKey)
        guard case (var step, let bestCopy)? = await readFromCopies(copies) else {
            guard copies.isEmpty else {
                return emptyStep(
                    with: TrailGap(node: chainKey, text: "no copy of them can be read now", isFailure: true))
            }
            let text =
                "No node that answers has a copy of its audit trail: at least \(anchoredCount) records are missing."
            return emptyStep(with: gap(from: nodeRecord.addedAt.millisecondsSince1970, text))
        }
        step.gap = gap(from: bestCopy.lastTime ?? .min, bestCopy.lossDescription(anchoredCount: anchoredCount))
        return step
    }

    private func readActiveNodeStep(of node: UInt64, readOriginal: () async throws -> Step) async throws -> Step {
        let storedChains = copier.knownChains.filter { $0.chain == ChainID(node: node) }
        // Copies may reach further back than the node's own files.
        let oldestRecord = storedChains.first(where: \.isOriginal)?.first ?? 1
        let olderCopies = storedChains.filter { !$0.isOriginal && $0.first < oldestRecord }
        if (1..<max(1, oldestRecord)).contains(startRecord),
            var (step, _) = await readFromCopies(olderCopies, through: oldestRecord - 1)
        {
            if step.isAtEnd, !isBackward { step.resume(at: oldestRecord) }
            return step
        }
        do {
            var step = try await readOriginal()
            if step.hasDamage == true, let intactStep = await undamagedStep(of: node) { return intactStep }
            if isBackward, step.isAtEnd, startRecord >= oldestRecord, !olderCopies.isEmpty {
                step.resume(at: oldestRecord - 1)
            }
            return step
        } catch {
            guard case (var step, let bestCopy)? = await readFromCopies(await copies(of: node)) else { throw error }
            step.gap = TrailGap(
                node: node, text: "\(error), and the copy of its trail ends with \(bestCopy.lastRecordText)",
                isFailure: true)
            return step
        }
    }

    /// Reads the step from a copy that has the step's first record undamaged. Where that copy ends, the search returns
    /// to the node's own files.
    private func undamagedStep(of node: UInt64) async -> Step? {
        let candidates = await copier.refreshKnownChains(unlessWithin: .zero).filter { copy in
            copy.chain == ChainID(node: node) && !copy.isOriginal && !copy.contradictsAnchor
                && copy.first <= startRecord
                && startRecord <= copy.head.count
        }
        for copy in candidates.sorted(by: { rank($0) < rank($1) }) {
            guard
                var step: Step = try? await copier.sendAndDecode(
                    copy.holder, .read(copy.chain, through: .max, trailRequest)), step.hasDamage == false
            else {
                continue
            }
            step.origin = node
            if isBackward, step.isAtEnd, copy.first > 1 { step.resume(at: copy.first - 1) }
            if !isBackward, let next = step.end { step.resume(at: next) }
            return step
        }
        return nil
    }

    private func copies(of node: UInt64) async -> [StoredChain] {
        await copier.refreshKnownChains(unlessWithin: .seconds(2)).filter {
            $0.chain == ChainID(node: node) && !$0.isOriginal
        }
    }

    private func emptyStep(with gap: TrailGap?) -> Step {
        var step = Step.empty
        if !isBackward, startRecord < .max { step.clampCursor(at: startRecord) }
        step.gap = gap
        return step
    }

    /// - Returns: The step and the copy that reaches furthest; nil if no holder answers.
    private func readFromCopies(_ copies: [StoredChain], through lastRecord: UInt64 = .max) async -> (
        Step, StoredChain
    )? {
        let trustedCopies = copies.allSatisfy(\.contradictsAnchor) ? copies : copies.filter { !$0.contradictsAnchor }
        var candidates: [StoredChain] = trustedCopies.sorted { rank($0) < rank($1) }
        var damagedFallback: (step: Step, copy: StoredChain)? = nil
        for copy in candidates where damagedFallback.map({ rank($0.copy).distance == rank(copy).distance }) ?? true {
            guard
                let step: Step = try? await copier.sendAndDecode(
                    copy.holder, .read(copy.chain, through: lastRecord, trailRequest))
            else {
                candidates.removeAll { $0 == copy }
                continue
            }
            if step.hasDamage != true {
                return continueAcrossCopies(step, from: copy, among: candidates, through: lastRecord)
            }
            damagedFallback = damagedFallback ?? (step, copy)
        }
        return damagedFallback.map {
            continueAcrossCopies($0.step, from: $0.copy, among: candidates, through: lastRecord)
        }
    }

    /// Returns a sort key, lowest first. Prefers the copy that has the next record or is nearest to it, then the one
    /// that reaches furthest, then the local one.
    private func rank(_ copy: StoredChain) -> (distance: UInt64, reach: UInt64, isRemote: Int) {
        let isRemote = copy.holder == copier.localNodeID ? 0 : 1
        if isBackward {
            return (
                copy.first > startRecord ? .max : startRecord - min(startRecord, copy.head.count), copy.first, isRemote
            )
        }
        return (
            copy.head.count < startRecord ? .max : copy.first - min(startRecord, copy.first), .max - copy.head.count,
            isRemote
        )
    }

    /// Sets the step's origin and, where `copy` ends but another copy has more records, its resume position.
    ///
    /// - Returns: The step, and the best of `copies`.
    private func continueAcrossCopies(
        _ step: Step, from copy: StoredChain, among copies: [StoredChain], through lastRecord: UInt64
    ) -> (
        Step, StoredChain
    ) {
        var step = step
        step.origin = copy.chain.node
        if isBackward {
            if step.isAtEnd, copy.first <= startRecord, copies.contains(where: { $0.first < copy.first }) {
                step.resume(at: copy.first - 1)
            }
        } else if startRecord < .max {
            step.clampCursor(at: startRecord)
            if let next = step.end, next > startRecord, next <= lastRecord,
                copies.contains(where: { $0.head.count >= next })
            {
                step.resume(at: next)
            }
        }
        return (step, copies.max { $1.isBetter(than: $0) } ?? copy)
    }
}

extension TrailCopier {
    /// Returns the chains that a cluster-wide search reads, by ``ChainID/key``: members, branches, and removed nodes
    /// whose records are still retained.
    func trailKeys() throws -> [UInt64] {
        let chains = knownChains
        let retentionCutoff = WallClock.now.millisecondsSince1970 - Int64(retention.days) * 86_400_000
        let nodes = try store.nodes().filter { record in
            guard case .removed(let time) = record.state, !chains.contains(where: { $0.chain.node == record.id.raw })
            else { return true }
            return try time.millisecondsSince1970 >= retentionCutoff && anchor(of: record.id.raw) != .empty
        }
        return nodes.map(\.id.raw) + Set(chains.compactMap(\.chain.branch)).sorted()
    }
}
