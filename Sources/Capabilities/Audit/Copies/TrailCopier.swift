internal import AuditRecords
package import AuditTrail
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Keyring
package import Logging
internal import NIOCore
package import Node
package import Operator
internal import Raft
package import State
internal import Synchronization

/// Keeps a local copy of every other node's audit chain, and serves this node's own chain and its copies to the other
/// nodes.
///
/// Holding every chain costs more than the smallest safe number of copies. In return, nothing has to choose holders,
/// replace one that is down, or move a copy when the membership changes.
///
/// Copying is pull-based, so each node decides which copies it stores and how fast. API calls never wait for it.
/// Thread-safe.
package final class TrailCopier: Sendable {
    struct State {
        /// The chains that each other node last reported as stored. Nodes that did not answer have no entry.
        var chainsByNode: [UInt64: [StoredChain]] = [:]
        /// When the last poll for stored chains started and ended.
        var lastPoll: (from: ContinuousClock.Instant, until: ContinuousClock.Instant)?
        /// The first record of this node's own chain.
        var oldestLocalRecord: UInt64 = 1
        /// For each node, the latest fetch round, and whether that round is still queued.
        var fetchRounds: [UInt64: (task: Task<Void, Never>, isWaiting: Bool)] = [:]
        /// The nodes that served the latest fetch of their chain themselves.
        var reachableNodes: Set<UInt64> = []
        /// For each node, the reason why the copy of its chain cannot be stored.
        var copyProblems: [UInt64: String] = [:]
        var housekeepingProblem: String?
        /// Copies that are waiting for verification.
        var pendingChecks: Set<ChainID> = []
        /// Copies in which the last verification found damage.
        var damagedCopies: Set<ChainID> = []
        /// The size of the copies' compressed files after the last pruning pass.
        var copyByteCount = 0
        /// How many of this node's records each other node has confirmed storing.
        var confirmedCountByNode: [UInt64: UInt64] = [:]
        /// The record count that other nodes have yet to confirm, and since when it has been waiting. Used to measure
        /// copy lag.
        var awaitingConfirmation: (count: UInt64, since: ContinuousClock.Instant) = (0, .now)
        var forwarding = ForwardingState(positions: [:])
        var tasks: [Task<Void, Never>] = []
        var isClosed = false
    }

    let clusterMember: ClusterMember
    let regionQuestions = RegionQuestionQueue()
    let revocationQuestions = RegionQuestionQueue()
    let store: StateStore
    /// Nil on a node that keeps no trail itself. Such a node still holds copies.
    let trail: Trail?
    let copies: TrailCopies
    let directory: DataDirectory
    let retention: Retention
    /// The free disk space below which the node refuses writes: the setting `reserve-free-bytes`.
    let reserveByteCount: Int
    let logger: Logger
    let trailDiskLimiter = DiskIOLimiter()
    let copyWriteLimiter = DiskIOLimiter()
    /// A separate limiter for reading copies, so that heavy searching cannot block the storing of new records.
    let copyReadLimiter = DiskIOLimiter()
    let state = Mutex(State())

    /// Starts copying. Call ``close()`` to stop.
    ///
    /// - Parameter sinkNames: The sinks to which this node forwards records.
    package init(
        clusterMember: ClusterMember, store: StateStore, trail: Trail?, in directory: DataDirectory,
        retention: Retention,
        reserveByteCount: Int,
        sinkNames: [String],
        logger: Logger
    ) {
        self.clusterMember = clusterMember
        self.store = store
        self.trail = trail
        self.directory = directory
        self.retention = retention
        self.reserveByteCount = reserveByteCount
        self.logger = logger
        copies = TrailCopies(path: directory.auditCopiesDirectory) { store.keyring.trailKey(of: NodeID($0)) }
        clusterMember.handleAuditCopyQueries { [weak self] in await self?.answer($0) ?? ByteBuffer() }
        state.withLock {
            for name in sinkNames { $0.forwarding.positions[name] = [:] }
            $0.tasks = [
                Task { await self.runFetchLoop() }, Task { await self.pollKnownChains() },
                Task { await self.runHousekeeping() }, Task { await self.watchForDamage() },
                Task { await self.trackForwarding() },
            ]
        }
    }

    var localNodeID: UInt64 { clusterMember.node.id.raw }

    /// Returns the other active members of the cluster.
    func peers() throws -> [UInt64] {
        try store.nodes().filter { $0.state == .active && $0.id.raw != localNodeID }.map(\.id.raw)
    }

    /// The nodes to send requests to.
    var peersToAsk: [UInt64] {
        // Error ignored: the Raft membership is the fallback.
        (try? peers())
            ?? clusterMember.node.board.facts.membership.membership.members.map(\.raw).filter { $0 != localNodeID }
    }

    func anchor(of node: UInt64) throws -> ChainHead { try store.auditAnchor(of: NodeID(node)).head }

    /// Stops copying; call it after the last record is written. Gives the other nodes one second to fetch the remaining
    /// records.
    func close() async {
        let tasks = state.withLock { state in
            state.isClosed = true
            return state.tasks + state.fetchRounds.values.map(\.task)
        }
        for task in tasks { task.cancel() }
        guard uncopiedCount > 0 else { return }
        await withTaskGroup { group in
            for peer in peersToAsk {
                group.addTask {
                    let _: Bool? = try? await self.sendAndDecode(
                        peer, .catchUp(leaving: self.localNodeID), timeoutSeconds: 1)
                }
            }
        }
    }

    // MARK: Stored chains

    /// The chains that the other nodes last reported as stored, plus those on this node.
    var knownChains: [StoredChain] { localChains + state.withLock { $0.chainsByNode.values.flatMap { $0 } } }

    var localChains: [StoredChain] {
        let original = trail.map { trail in
            StoredChain(
                ChainID(node: localNodeID), holder: localNodeID, first: state.withLock { $0.oldestLocalRecord },
                head: trail.head)
        }
        return copies.nonEmptyChains(on: localNodeID) + [original].compactMap { $0 }.filter { $0.head.count > 0 }
    }

    /// Polls all members for the chains that they store, unless the last poll ended less than `age` ago.
    @discardableResult
    func refreshKnownChains(unlessWithin age: Swift.Duration = .zero) async -> [StoredChain] {
        let start = ContinuousClock.now
        guard age == .zero || state.withLock({ $0.lastPoll.map { start - $0.until >= age } ?? true })
        else { return knownChains }
        let answers = await withTaskGroup(of: (UInt64, [StoredChain]?).self) { group in
            for node in peersToAsk + [localNodeID] {
                group.addTask { (node, try? await self.sendAndDecode(node, .holdings)) }
            }
            return await group.reduce(into: [UInt64: [StoredChain]]()) { $0[$1.0] = $1.0 == localNodeID ? nil : $1.1 }
        }
        state.withLock {
            if $0.lastPoll?.from ?? start <= start {
                $0.chainsByNode = answers
                $0.lastPoll = (start, .now)
            }
        }
        return knownChains
    }

    private func pollKnownChains() async {
        repeat {
            await refreshKnownChains(unlessWithin: .seconds(4))
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    // MARK: Requests

    /// Sends a request and decodes the answer. `node` may be this node.
    func sendAndDecode<Value: Codable>(_ node: UInt64, _ copyRequest: CopyRequest, timeoutSeconds: Int64? = nil)
        async throws
        -> Value
    {
        try CopyAnswer.decode(try await send(copyRequest, to: node, timeoutSeconds: timeoutSeconds)).value
    }

    func send(_ copyRequest: CopyRequest, to node: UInt64, timeoutSeconds: Int64? = nil) async throws -> ByteBuffer {
        if node == localNodeID { return await answer(copyRequest) }
        let body = ByteBuffer(bytes: try JSONEncoder().encode(copyRequest))
        guard
            let answer = try? await clusterMember.queryAuditCopies(
                NodeID(node), body, timeoutSeconds: timeoutSeconds ?? copyRequest.timeoutSeconds)
        else {
            throw NodeUnreachable()
        }
        return answer
    }

    private func answer(_ body: ByteBuffer) async -> ByteBuffer {
        guard let copyRequest = try? JSONDecoder().decode(CopyRequest.self, from: Data(body.readableBytesView)) else {
            return CopyAnswer.encode(TrailAnswer<Bool>(error: "its release does not support this request"))
        }
        return await answer(copyRequest)
    }

    private func answer(_ copyRequest: CopyRequest) async -> ByteBuffer {
        func encoded(_ value: some Codable, bytes: [UInt8] = []) -> ByteBuffer {
            CopyAnswer.encode(TrailAnswer(value: value), bytes: bytes)
        }
        func encodeCheckingDamage(_ step: some ReadingStep, of chain: ChainID) -> ByteBuffer {
            if step.hasDamage == true { scheduleCheck(chain) }
            return encoded(step)
        }
        do {
            switch copyRequest {
            case .holdings:
                if let oldest = try? await read(ChainID(node: localNodeID), { try $0.oldestRecord() }) {
                    state.withLock { $0.oldestLocalRecord = oldest }
                }
                return encoded(localChains)
            case .batch(let chain, let position, let holder):
                let batch = try await read(chain) { try $0.batch(after: position) }
                if chain == ChainID(node: localNodeID) {
                    state.withLock { $0.confirmedCountByNode[holder] = batch.diverges ? 0 : position.head.count }
                }
                return encoded(batch, bytes: batch.bytes)
            case .head(let chain, let record):
                return encoded(ChainHeadAnswer(head: try await read(chain) { try $0.head(at: record) }))
            case .read(let chain, let last, .search(let query, let start, let limit)):
                return encodeCheckingDamage(
                    try await read(chain) { try $0.ending(at: last).search(query, from: start, limit: limit) },
                    of: chain)
            case .read(let chain, let last, .tally(let subject, let query, let start)):
                return encodeCheckingDamage(
                    try await read(chain) { try $0.ending(at: last).tally(subject, of: query, from: start) }, of: chain)
            case .read(let chain, _, .verify(let verification)), .read(let chain, _, .verifyCopy(_, let verification)):
                return encoded(try await verify(try copy(of: chain), verification))
            case .catchUp(let node):
                await catchUp(leaving: node)
                return encoded(true)
            case .forwardedPositions:
                return encoded(state.withLock { $0.forwarding.positions })
            case .askRegion(let region, let question):
                let json = try await regionQuestions.ask(
                    region, try JSONEncoder().encode(question), timeout: question.answerTimeout)
                return encoded(
                    try json.map { try JSONDecoder().decode(TrailQuestion.Answer.self, from: $0) }
                        ?? TrailQuestion.Answer(finding: .timedOut))
            case .askAboutRevocation(let region, let question):
                let json = try await revocationQuestions.ask(region, question, timeout: RegionRelay.revocationTimeout)
                guard let json else { throw NodeUnreachable() }
                return encoded(json)
            }
        } catch {
            return CopyAnswer.encode(TrailAnswer<Bool>(error: "\(error)"))
        }
    }

    func copy(of chain: ChainID) throws -> TrailCopy {
        guard let copy = copies[chain] else {
            throw CommandFailure("it has no copy of the audit trail of node \(chain.node)")
        }
        return copy
    }

    /// Reads this node's files of a chain.
    func read<Value: Sendable>(_ chain: ChainID, _ body: @escaping @Sendable (ChainReader) throws -> Value) async throws
        -> Value
    {
        guard chain == ChainID(node: localNodeID) else {
            let copy = try copy(of: chain)
            return try await copyReadLimiter.run { try body(copy.reader) }
        }
        // An empty trail must not answer: it says nothing about the records that this node had before its files were
        // lost.
        guard let trail, trail.head.count > 0 else { throw TrailRequest.noTrailError }
        return try await trailDiskLimiter.run { try body(trail.reader) }
    }
}

extension Keyring {
    /// Returns the HMAC key for one node's chain. Like the session token key, it is derived from a key that is never
    /// rotated.
    func trailKey(of node: NodeID) -> HMACKey {
        let purpose = SecretBytes(copying: "AuditTrail".utf8.span.bytes)
        let derived = fingerprint(
            purpose, account: "", name: "\(node)", versionID: "conclave/audit-trail/1", kind: .binary
        ).bytes
        return HMACKey(derived.span.bytes)
    }
}
