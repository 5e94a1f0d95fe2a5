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
    let start: UInt64
    let trailQuery: TrailRequest

    private var isBackward: Bool { query.isNewestFirst }

    /// - Parameter original: Runs the step on the node that wrote the chain.
    func step(in key: UInt64, original: () async throws -> Step) async throws -> Step {
        var step = try await bestStep(in: key, original: original)
        if step.hasDamage == true, copier.nodeRecords.first(where: { $0.id.raw == key })?.state != .active {
            // Copies move to other nodes after a removal, so the cached list of holders may lack an intact one.
            await copier.refreshHoldings()
            step = try await bestStep(in: key, original: original)
        }
        if step.hasAcceptedLoss == true, step.gap == nil {
            let node = step.origin ?? key
            let text =
                "Records of node \(node) are left out because an operator has accepted their loss; 'conclave audit verify' lists them."
            step.gap = TrailGap(node: node, text: text, isFailure: false)
        }
        return step
    }

    private func bestStep(in key: UInt64, original: () async throws -> Step) async throws -> Step {
        guard let record = copier.nodeRecords.first(where: { $0.id.raw == key }) else {
            let copies = copier.holdings.filter { $0.chain.branch == key }
            guard let node = copies.first?.chain.node else { return .empty }
            if let (step, _) = await read(copies) { return step }
            return emptyStep(
                with: TrailGap(node: node, text: "it has lost some, and their copy cannot be read", isFailure: true))
        }
        guard case .removed(let removedAt) = record.state else {
            return try await step(ofMember: key, original: original)
        }
        let anchored = try copier.anchor(of: key).count
        let removal =
            "Node \(key) was removed at \(UTCTime(millisecondsSince1970: removedAt.millisecondsSince1970).text)."
        func gap(from time: Int64, _ text: String) -> TrailGap? {
            let isCovered = query.until >= time && query.since <= removedAt.millisecondsSince1970
            return isCovered ? TrailGap(node: key, text: "\(removal) \(text)", isFailure: false) : nil
        }
        let copies = await copies(of: key)
        guard case (var step, let best)? = await read(copies) else {
            guard copies.isEmpty else {
                return emptyStep(with: TrailGap(node: key, text: "no copy of them can be read now", isFailure: true))
            }
            let text = "No node that answers has a copy of its audit trail: at least \(anchored) records are missing."
            return emptyStep(with: gap(from: record.addedAt.millisecondsSince1970, text))
        }
        step.gap = gap(from: best.lastTime ?? .min, best.lossDescription(anchored: anchored))
        return step
    }

    private func step(ofMember node: UInt64, original: () async throws -> Step) async throws -> Step {
        let all = copier.holdings.filter { $0.chain == ChainID(node: node) }
        // Copies may reach further back than the node's own files.
        let oldest = all.first(where: \.isOriginal)?.first ?? 1
        let older = all.filter { !$0.isOriginal && $0.first < oldest }
        if (1..<max(1, oldest)).contains(start), var (step, _) = await read(older, through: oldest - 1) {
            if step.isAtEnd, !isBackward { step.resume(at: oldest) }
            return step
        }
        do {
            var step = try await original()
            if step.hasDamage == true, let sound = await undamagedStep(of: node) { return sound }
            if isBackward, step.isAtEnd, start >= oldest, !older.isEmpty { step.resume(at: oldest - 1) }
            return step
        } catch {
            guard case (var step, let best)? = await read(await copies(of: node)) else { throw error }
            step.gap = TrailGap(
                node: node, text: "\(error), and the copy of its trail ends with \(best.lastRecord)", isFailure: true)
            return step
        }
    }

    /// Reads the step from a copy that has the step's first record undamaged. Where that copy ends, the search returns
    /// to the node's own files.
    private func undamagedStep(of node: UInt64) async -> Step? {
        let candidates = await copier.refreshHoldings(unlessWithin: .zero).filter { copy in
            copy.chain == ChainID(node: node) && !copy.isOriginal && !copy.contradictsAnchor && copy.first <= start
                && start <= copy.head.count
        }
        for copy in candidates.sorted(by: { rank($0) < rank($1) }) {
            guard
                var step: Step = try? await copier.sendAndDecode(
                    copy.holder, .read(copy.chain, through: .max, trailQuery)), step.hasDamage == false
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
        await copier.refreshHoldings(unlessWithin: .seconds(2)).filter {
            $0.chain == ChainID(node: node) && !$0.isOriginal
        }
    }

    private func emptyStep(with gap: TrailGap?) -> Step {
        var step = Step.empty
        if !isBackward, start < .max { step.clampCursor(at: start) }
        step.gap = gap
        return step
    }

    /// - Returns: The step and the copy that reaches furthest; nil if no holder answers.
    private func read(_ copies: [StoredChain], through last: UInt64 = .max) async -> (Step, StoredChain)? {
        let trusted = copies.allSatisfy(\.contradictsAnchor) ? copies : copies.filter { !$0.contradictsAnchor }
        var candidates: [StoredChain] = trusted.sorted { rank($0) < rank($1) }
        var damaged: (step: Step, copy: StoredChain)? = nil
        for copy in candidates where damaged.map({ rank($0.copy).distance == rank(copy).distance }) ?? true {
            guard
                let step: Step = try? await copier.sendAndDecode(
                    copy.holder, .read(copy.chain, through: last, trailQuery))
            else {
                candidates.removeAll { $0 == copy }
                continue
            }
            if step.hasDamage != true { return finish(step, from: copy, among: candidates, through: last) }
            damaged = damaged ?? (step, copy)
        }
        return damaged.map { finish($0.step, from: $0.copy, among: candidates, through: last) }
    }

    /// Returns a sort key, lowest first. Prefers the copy that has the next record or is nearest to it, then the one
    /// that reaches furthest, then the local one.
    private func rank(_ copy: StoredChain) -> (distance: UInt64, reach: UInt64, isRemote: Int) {
        let isRemote = copy.holder == copier.ownNodeID ? 0 : 1
        if isBackward { return (copy.first > start ? .max : start - min(start, copy.head.count), copy.first, isRemote) }
        return (copy.head.count < start ? .max : copy.first - min(start, copy.first), .max - copy.head.count, isRemote)
    }

    private func finish(_ step: Step, from copy: StoredChain, among copies: [StoredChain], through last: UInt64) -> (
        Step, StoredChain
    ) {
        var step = step
        step.origin = copy.chain.node
        if isBackward {
            if step.isAtEnd, copy.first <= start, copies.contains(where: { $0.first < copy.first }) {
                step.resume(at: copy.first - 1)
            }
        } else if start < .max {
            step.clampCursor(at: start)
            if let next = step.end, next > start, next <= last, copies.contains(where: { $0.head.count >= next }) {
                step.resume(at: next)
            }
        }
        return (step, copies.max { $1.isBetter(than: $0) } ?? copy)
    }
}

extension TrailCopier {
    /// Returns the chains that a cluster-wide search reads, by ``ChainID/key``: members, branches, and removed nodes
    /// whose records are still retained.
    func trails() throws -> [UInt64] {
        let holdings = holdings
        let oldest = WallClock.now.millisecondsSince1970 - Int64(retention.days) * 86_400_000
        let nodes = try store.nodes().filter { record in
            guard case .removed(let time) = record.state, !holdings.contains(where: { $0.chain.node == record.id.raw })
            else { return true }
            return try time.millisecondsSince1970 >= oldest && anchor(of: record.id.raw) != .empty
        }
        return nodes.map(\.id.raw) + Set(holdings.compactMap(\.chain.branch)).sorted()
    }
}
