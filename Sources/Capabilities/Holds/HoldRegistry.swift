internal import API
internal import NIOCore
internal import Node
internal import Processes
internal import Raft
internal import Secrets
internal import State
internal import Synchronization

/// Keeps this node's holds in memory, and asks the other nodes for theirs. Thread-safe.
///
/// A node accepts a hold only while it reaches a majority, and an answer is complete only on a node that does. Two
/// majorities share a node, which then reports every node that may have a hold.
final class HoldRegistry: HoldSource {
    private typealias Instant = ContinuousClock.Instant

    /// The first byte of a peer's request, with which no request of ``RunnerRegistry`` starts.
    private enum Request: UInt8 {
        case all = 1
        /// Like `all`, after the read barrier, so that every revocation counts.
        case allCurrent = 2
        /// A hold's key follows.
        case one = 3
    }

    private struct Coverage {
        /// When this node was last unable to receive renewals; nil if it always could.
        var interruptedAt: Instant?
        var lastTick: Instant?
        var lastSeenByNode: [UInt64: Instant] = [:]
        var reachesMajority = true
    }

    /// Leaves most of a link's room for requests to other work while thousands of programs start.
    private static let lookupsMax = 128
    /// A list costs time for each hold. So a cached one lasts longer by its age limit for each this many.
    private static let holdsPerCacheAge = 1_000

    private let timing: HoldTiming
    private let member: ClusterMember
    private let table = Mutex(HoldTable())
    private let coverage: Mutex<Coverage>
    private let cache = Mutex<(time: Instant, ageFactor: Int, holds: ClusterHolds)?>(nil)
    private let lookupCount = Atomic(0)

    /// A process that stands still for longer may let the holds of running programs lapse.
    private var pauseMax: Duration { .seconds(2 * timing.promptSeconds + 1) }
    var reachesMajority: Bool { coverage.withLock(\.reachesMajority) }

    init(_ member: ClusterMember, renewSeconds: Int, hasLostHolds: Bool) {
        self.member = member
        timing = HoldTiming(promptSeconds: renewSeconds)
        coverage = Mutex(Coverage(interruptedAt: hasLostHolds ? .now : nil))
    }

    func isRenewal(_ statement: HoldStatement) -> Bool {
        table.withLock { $0.statements[statement.key] }?.hold.isSameStatement(as: statement.hold) == true
    }

    /// - Returns: The statement that this one replaces.
    func record(_ statement: HoldStatement) throws(APIError) -> HoldStatement? {
        try table.withLock { table throws(APIError) in try table.insert(statement) }
    }

    func renewSeconds(for statement: HoldStatement) -> Int {
        // A caller without the right to read may soon get it.
        timing.renewSeconds(
            isPrompt: statement.hold.versions.isEmpty || table.withLock { $0.promptKeys.contains(statement.key) })
    }

    /// Drops the statements, whose calls refer to this registry.
    func close() { table.withLock { $0 = HoldTable() } }

    func everySecond() {
        let now = Instant.now
        table.withLock { $0.removeLapsed(at: now, timing) }
        let view = member.lastView
        coverage.withLock { coverage in
            // The first tick comes when the node starts to serve.
            if coverage.lastTick.map({ now - $0 > pauseMax }) ?? (coverage.interruptedAt != nil) {
                coverage.interruptedAt = now
            }
            coverage.lastTick = now
            coverage.lastSeenByNode = coverage.lastSeenByNode.filter {
                now - $0.value < timing.lifetime(isPrompt: false)
            }
            guard let view else { return }
            coverage.reachesMajority = view.hasMajority(of: view.localStatus.voters.map(NodeID.init))
            for node in view.peersThatTakeHolds { coverage.lastSeenByNode[node] = now }
        }
    }

    func holds(maxAge: Duration) async -> ClusterHolds {
        let now = Instant.now
        if let cached = cache.withLock({ $0 }), now - cached.time < maxAge * cached.ageFactor { return cached.holds }
        let request = maxAge == .zero ? Request.allCurrent : .all
        async let peers = askPeers(ByteBuffer(integer: request.rawValue))
        let answers = await [localHolds(request, askedAt: now)] + peers
        let answeringNodes = Set(answers.map(\.header.node))
        coverage.withLock {
            for node in answeringNodes where node != member.node.id.raw { $0.lastSeenByNode[node] = now }
        }
        let merged = NodeHolds.merge(answers)
        let holdCount = merged.reduce(0) { $0 + ($1.versions.isEmpty ? 0 : $1.count) }
        let isComplete = answers.allSatisfy {
            $0.header.isComplete(after: timing.recoveryTime(holdCount: holdCount), answeringNodes: answeringNodes)
        }
        let holds = ClusterHolds(merged, isComplete: isComplete && reachesMajority)
        let ageFactor = 1 + holdCount / Self.holdsPerCacheAge
        cache.withLock { if $0?.time ?? now <= now { $0 = (now, ageFactor, holds) } }
        return holds
    }

    /// Finds what a holder has stated last, since it may have been renewing on another node.
    func newestHold(before statement: HoldStatement, onThisNode previous: HoldStatement?) async -> Hold? {
        defer { lookupCount.subtract(1, ordering: .relaxed) }
        guard lookupCount.add(1, ordering: .relaxed).newValue <= Self.lookupsMax else { return previous?.hold }
        var request = ByteBuffer(integer: Request.one.rawValue)
        request.writeInteger(statement.key)
        return await NodeHolds.merge([answer(with: previous, askedAt: .now)] + askPeers(request)).first
    }

    func handlePeerRequest(_ body: ByteBuffer) async -> ByteBuffer {
        var body = body
        guard let request = body.readInteger().flatMap(Request.init) else { return ByteBuffer() }
        guard let key = body.readInteger(as: UInt128.self) else {
            return await localHolds(request, askedAt: .now).encoded
        }
        return answer(with: table.withLock { $0.statements[key] }, askedAt: .now).encoded
    }

    private func askPeers(_ request: ByteBuffer) async -> [NodeHolds] {
        ((try? await member.queryWorkers(request)) ?? []).compactMap { $0.flatMap(NodeHolds.init) }
    }

    /// Starts an answer.
    private func answer(with statement: HoldStatement?, askedAt now: Instant) -> NodeHolds {
        let coverage = coverage.withLock { $0 }
        let isPaused = now - (coverage.lastTick ?? now) > pauseMax
        var answer = NodeHolds(
            .init(
                node: member.node.id.raw, timeSinceGap: isPaused ? .zero : coverage.interruptedAt.map { now - $0 },
                timeSinceSeenByNode: coverage.lastSeenByNode.mapValues { now - $0 }))
        if let statement { answer.add(statement, versions: statement.hold.versions, age: now - statement.time) }
        return answer
    }

    private func localHolds(_ request: Request, askedAt now: Instant) async -> NodeHolds {
        let statements = table.withLock { Array($0.statements.values) }
        let empty = answer(with: nil, askedAt: now)
        guard !statements.isEmpty else { return empty }
        // If the barrier fails, a revoked hold may still count, which is the safe side.
        if request == .allCurrent, member.lastView?.leader != nil {
            try? await member.stateHandle.catchUpUnlessStalled()
        }
        let answer = try? await runBlocking {
            var answer = empty
            var allowed: Set<HoldStatement.Allowed> = []
            for statement in statements {
                let versions = try statement.currentVersions(allowed: &allowed)
                answer.add(statement, versions: versions, age: now - statement.time)
            }
            return answer
        }
        return answer ?? NodeHolds(.init(node: empty.header.node, timeSinceGap: .zero, timeSinceSeenByNode: [:]))
    }
}

extension ClusterView {
    /// Includes the voters that run, but do not answer this node.
    fileprivate var peersThatTakeHolds: [UInt64] {
        peerStatuses.filter { $0.levelMax >= FeatureLevel.v0_14.rawValue && $0.apiCertificate != nil }.map(\.id)
            + localStatus.voters.filter { id in !allStatuses.contains { $0.id == id } && isRunning(NodeID(id)) }
    }
}
