internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Node
internal import Raft
internal import State
internal import Telemetry

/// Chooses whose files answer a step of a search: the node's own while it answers and they are sound, otherwise the best copy.
/// Steps go by the numbers of records, so a search may change between them and gets no record twice.
struct TrailRouter<Step: ReadingStep> {
    let copier: TrailCopier
    let query: AuditQuery
    let start: UInt64
    let question: TrailQuestion

    private var isBackward: Bool { query.isNewestFirst }

    /// - Parameter original: Asks the node itself.
    func step(in key: UInt64, original: () async throws -> Step) async throws -> Step {
        var step = try await bestStep(in: key, original: original)
        if step.hasAcceptedLoss == true, step.gap == nil {
            let node = step.origin ?? key
            let text = "Records of node \(node) are left out whose loss an operator has accepted; 'conclave audit verify' lists them."
            step.gap = TrailGap(node: node, text: text, isFailure: false)
        }
        return step
    }

    private func bestStep(in key: UInt64, original: () async throws -> Step) async throws -> Step {
        guard let record = copier.records.first(where: { $0.id.raw == key }) else {
            let copies = copier.holdings.filter { $0.chain.branch == key }
            guard let node = copies.first?.chain.node else { return .nothing }
            if let (step, _) = await read(copies) { return step }
            return nothing(but: TrailGap(node: node, text: "it has lost some, and their copy cannot be read", isFailure: true))
        }
        guard case .removed(let removedAt) = record.state else { return try await step(ofMember: key, original: original) }
        let anchored = try copier.anchor(of: key).count
        let removal = "Node \(key) was removed at \(UTCTime(millisecondsSince1970: removedAt.millisecondsSince1970).text)."
        func gap(from time: Int64, _ text: String) -> TrailGap? {
            let isCovered = query.until >= time && query.since <= removedAt.millisecondsSince1970
            return isCovered ? TrailGap(node: key, text: "\(removal) \(text)", isFailure: false) : nil
        }
        let copies = await copies(of: key)
        guard case (var step, let best)? = await read(copies) else {
            guard copies.isEmpty else { return nothing(but: TrailGap(node: key, text: "no copy of them can be read now", isFailure: true)) }
            let text = "No node that answers has a copy of its audit trail: at least \(anchored) records are missing."
            return nothing(but: gap(from: record.addedAt.millisecondsSince1970, text))
        }
        step.gap = gap(from: best.lastTime ?? .min, best.ending(anchored: anchored))
        return step
    }

    private func step(ofMember node: UInt64, original: () async throws -> Step) async throws -> Step {
        let all = copier.holdings.filter { $0.chain == ChainID(node: node) }
        // Copies may reach further back than the node's own files.
        let oldest = all.first(where: \.isOriginal)?.first ?? 1
        let older = all.filter { !$0.isOriginal && $0.first < oldest }
        if (1..<max(1, oldest)).contains(start), var (step, _) = await read(older, through: oldest - 1) {
            if step.isAtEnd, !isBackward { step.goOn(at: oldest) }
            return step
        }
        do {
            var step = try await original()
            if step.hasDamage == true, let sound = await soundStep(of: node) { return sound }
            if isBackward, step.isAtEnd, start >= oldest, !older.isEmpty { step.goOn(at: oldest - 1) }
            return step
        } catch {
            guard case (var step, let best)? = await read(await copies(of: node)) else { throw error }
            step.gap = TrailGap(node: node, text: "\(error), and the copy of its trail ends with \(best.lastRecord)", isFailure: true)
            return step
        }
    }

    /// The step from a copy that has its first record undamaged. Where that copy ends, the search returns to the node's own files.
    private func soundStep(of node: UInt64) async -> Step? {
        let candidates = await copier.askHoldings(unlessWithin: .zero).filter { copy in
            copy.chain == ChainID(node: node) && !copy.isOriginal && !copy.contradictsAnchor && copy.first <= start && start <= copy.head.count
        }
        for copy in candidates.sorted(by: { rank($0) < rank($1) }) {
            guard var step: Step = try? await copier.ask(copy.holder, .read(copy.chain, through: .max, question)), step.hasDamage == false else {
                continue
            }
            step.origin = node
            if isBackward, step.isAtEnd, copy.first > 1 { step.goOn(at: copy.first - 1) }
            if !isBackward, let next = step.end { step.goOn(at: next) }
            return step
        }
        return nil
    }

    private func copies(of node: UInt64) async -> [Holding] {
        await copier.askHoldings(unlessWithin: .seconds(2)).filter { $0.chain == ChainID(node: node) && !$0.isOriginal }
    }

    private func nothing(but gap: TrailGap?) -> Step {
        var step = Step.nothing
        if !isBackward, start < .max { step.stay(at: start) }
        step.gap = gap
        return step
    }

    /// - Returns: Nil if no holder answers. Also the copy that reaches furthest.
    private func read(_ copies: [Holding], through last: UInt64 = .max) async -> (Step, Holding)? {
        let trusted = copies.allSatisfy(\.contradictsAnchor) ? copies : copies.filter { !$0.contradictsAnchor }
        var (left, damaged): ([Holding], (step: Step, copy: Holding)?) = (trusted.sorted { rank($0) < rank($1) }, nil)
        for copy in left where damaged.map({ rank($0.copy).distance == rank(copy).distance }) ?? true {
            guard let step: Step = try? await copier.ask(copy.holder, .read(copy.chain, through: last, question)) else {
                left.removeAll { $0 == copy }
                continue
            }
            if step.hasDamage != true { return finish(step, from: copy, among: left, through: last) }
            damaged = damaged ?? (step, copy)
        }
        return damaged.map { finish($0.step, from: $0.copy, among: left, through: last) }
    }

    /// Lowest for the copy that has the next record, or the nearest one; then for the one that reaches furthest, and for this node's own.
    private func rank(_ copy: Holding) -> (distance: UInt64, reach: UInt64, isRemote: Int) {
        let isRemote = copy.holder == copier.own ? 0 : 1
        if isBackward { return (copy.first > start ? .max : start - min(start, copy.head.count), copy.first, isRemote) }
        return (copy.head.count < start ? .max : copy.first - min(start, copy.first), .max - copy.head.count, isRemote)
    }

    private func finish(_ step: Step, from copy: Holding, among copies: [Holding], through last: UInt64) -> (Step, Holding) {
        var step = step
        step.origin = copy.chain.node
        if isBackward {
            if step.isAtEnd, copy.first <= start, copies.contains(where: { $0.first < copy.first }) { step.goOn(at: copy.first - 1) }
        } else if start < .max {
            step.stay(at: start)
            if let next = step.end, next > start, next <= last, copies.contains(where: { $0.head.count >= next }) { step.goOn(at: next) }
        }
        return (step, copies.max { $1.isBetter(than: $0) } ?? copy)
    }
}

extension TrailCopier {
    /// What a search of the whole cluster reads, by ``ChainID/key``: members, branches, and removed nodes whose records would still be kept.
    func trails() throws -> [UInt64] {
        let (holdings, oldest) = (holdings, WallClock.now.millisecondsSince1970 - Int64(retention.days) * 86_400_000)
        let nodes = try store.nodes().filter { record in
            guard case .removed(let time) = record.state, !holdings.contains(where: { $0.chain.node == record.id.raw }) else { return true }
            return try time.millisecondsSince1970 >= oldest && anchor(of: record.id.raw) != .empty
        }
        return nodes.map(\.id.raw) + Set(holdings.compactMap(\.chain.branch)).sorted()
    }
}
