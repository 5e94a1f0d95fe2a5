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
/// Copying is pull-based, so each holder decides what it stores and how fast. API calls never wait for it. Thread-safe.
package final class TrailCopier: Sendable {
    struct State {
        /// The holdings that each other node last reported. Nodes that did not answer have no entry.
        var holdings: [UInt64: [StoredChain]] = [:]
        /// When the last poll for holdings started and ended.
        var lastPoll: (from: ContinuousClock.Instant, until: ContinuousClock.Instant)?
        /// The first record of this node's own chain.
        var oldest: UInt64 = 1
        /// For each node, the latest fetch round, and whether that round is still queued.
        var rounds: [UInt64: (task: Task<Void, Never>, isWaiting: Bool)] = [:]
        /// The nodes that served the latest fetch of their chain themselves.
        var reachableNodes: Set<UInt64> = []
        /// For each node, the reason why the copy of its chain cannot be stored.
        var problems: [UInt64: String] = [:]
        var housekeepingProblem: String?
        /// Copies that are waiting for verification.
        var pendingChecks: Set<ChainID> = []
        /// Copies in which the last verification found damage.
        var damaged: Set<ChainID> = []
        var byteCount = 0
        /// How many of this node's records each holder has confirmed.
        var confirmed: [UInt64: UInt64] = [:]
        /// The record count that other nodes have yet to confirm, and since when it has been waiting. Used to measure
        /// copy lag.
        var waiting: (count: UInt64, since: ContinuousClock.Instant) = (0, .now)
        var tasks: [Task<Void, Never>] = []
        var isClosed = false
    }

    let member: ClusterMember
    let store: StateStore
    /// Nil on a node that keeps no trail itself. Such a node still holds copies.
    let trail: Trail?
    let copies: TrailCopies
    let directory: DataDirectory
    let retention: Retention
    /// See `reserve-free-bytes`.
    let reserveByteCount: Int
    let logger: Logger
    let ownDisk = DiskIOLimiter()
    let copyDisk = DiskIOLimiter()
    /// A separate limiter for reading copies, so that heavy searching cannot block the storing of new records.
    let readingDisk = DiskIOLimiter()
    let state = Mutex(State())

    /// Starts copying. Call ``close()`` to stop.
    package init(
        member: ClusterMember, store: StateStore, trail: Trail?, in directory: DataDirectory, retention: Retention,
        reserveByteCount: Int,
        logger: Logger
    ) {
        self.member = member
        self.store = store
        self.trail = trail
        self.directory = directory
        self.retention = retention
        self.reserveByteCount = reserveByteCount
        self.logger = logger
        copies = TrailCopies(path: directory.auditCopiesDirectory) { store.keyring.trailKey(of: NodeID($0)) }
        member.handleAuditCopyQueries { [weak self] in await self?.answer($0) ?? ByteBuffer() }
        state.withLock {
            $0.tasks = [
                Task { await self.runFetchLoop() }, Task { await self.pollHoldings() },
                Task { await self.runHousekeeping() }, Task { await self.watchForDamage() },
            ]
        }
    }

    var ownNodeID: UInt64 { member.node.id.raw }
    /// Whether the cluster's level supports copying. Nodes of earlier releases do not understand ``CopyRequest``.
    var isSupported: Bool { member.node.board.featureLevel >= .v0_9 }
    /// Every node that has ever been a member.
    var nodeRecords: [NodeRecord] { (try? store.nodes()) ?? [] }
    /// The other members.
    var peers: [UInt64] { nodeRecords.filter { $0.state == .active && $0.id.raw != ownNodeID }.map(\.id.raw) }

    func anchor(of node: UInt64) throws -> ChainHead { try store.auditAnchor(of: NodeID(node)).head }

    /// Stops copying; call it after the last record is written. Gives the other nodes one second to fetch the remaining
    /// records.
    func close() async {
        let tasks = state.withLock { state in
            state.isClosed = true
            return state.tasks + state.rounds.values.map(\.task)
        }
        for task in tasks { task.cancel() }
        guard isSupported, uncopiedCount > 0 else { return }
        await withTaskGroup { group in
            for peer in peers {
                group.addTask {
                    let _: Bool? = try? await self.sendAndDecode(peer, .catchUp(leaving: self.ownNodeID), seconds: 1)
                }
            }
        }
    }

    // MARK: Holdings

    /// The last reported holdings of the other nodes, plus this node's own.
    var holdings: [StoredChain] { ownHoldings + state.withLock { $0.holdings.values.flatMap { $0 } } }

    var ownHoldings: [StoredChain] {
        let original = trail.map { trail in
            StoredChain(
                ChainID(node: ownNodeID), holder: ownNodeID, first: state.withLock { $0.oldest }, head: trail.head)
        }
        return copies.holdings(on: ownNodeID) + [original].compactMap { $0 }.filter { $0.head.count > 0 }
    }

    /// Polls all members for their holdings, unless the last poll ended less than `age` ago.
    @discardableResult
    func refreshHoldings(unlessWithin age: Swift.Duration = .zero) async -> [StoredChain] {
        let start = ContinuousClock.now
        guard isSupported, age == .zero || state.withLock({ $0.lastPoll.map { start - $0.until >= age } ?? true })
        else { return holdings }
        let answers = await withTaskGroup(of: (UInt64, [StoredChain]?).self) { group in
            for node in peers + [ownNodeID] { group.addTask { (node, try? await self.sendAndDecode(node, .holdings)) } }
            return await group.reduce(into: [UInt64: [StoredChain]]()) { $0[$1.0] = $1.0 == ownNodeID ? nil : $1.1 }
        }
        state.withLock {
            if $0.lastPoll?.from ?? start <= start {
                $0.holdings = answers
                $0.lastPoll = (start, .now)
            }
        }
        return holdings
    }

    private func pollHoldings() async {
        repeat {
            await refreshHoldings(unlessWithin: .seconds(4))
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    // MARK: Requests

    /// Sends a request and decodes the answer. `node` may be this node.
    func sendAndDecode<Value: Codable>(_ node: UInt64, _ copyRequest: CopyRequest, seconds: Int64? = nil) async throws
        -> Value
    {
        try CopyAnswer.decode(try await send(copyRequest, to: node, seconds: seconds)).value
    }

    func send(_ copyRequest: CopyRequest, to node: UInt64, seconds: Int64? = nil) async throws -> ByteBuffer {
        if node == ownNodeID { return await answer(copyRequest) }
        let body = ByteBuffer(bytes: try JSONEncoder().encode(copyRequest))
        guard isSupported,
            let answer = try? await member.queryAuditCopies(
                NodeID(node), body, seconds: seconds ?? copyRequest.timeoutSeconds)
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
        func checked(_ step: some ReadingStep, of chain: ChainID) -> ByteBuffer {
            if step.hasDamage == true { scheduleCheck(chain) }
            return encoded(step)
        }
        do {
            switch copyRequest {
            case .holdings:
                if let oldest = try? await read(ChainID(node: ownNodeID), { try $0.oldest() }) {
                    state.withLock { $0.oldest = oldest }
                }
                return encoded(ownHoldings)
            case .batch(let chain, let position, let holder):
                let batch = try await read(chain) { try $0.batch(after: position) }
                if chain == ChainID(node: ownNodeID) {
                    state.withLock { $0.confirmed[holder] = batch.diverges ? 0 : position.head.count }
                }
                return encoded(batch, bytes: batch.bytes)
            case .head(let chain, let record):
                return encoded(ChainHeadAnswer(head: try await read(chain) { try $0.head(at: record) }))
            case .read(let chain, let last, .search(let query, let start, let limit)):
                return checked(
                    try await read(chain) { try $0.ending(at: last).search(query, from: start, limit: limit) },
                    of: chain)
            case .read(let chain, let last, .tally(let subject, let query, let start)):
                return checked(
                    try await read(chain) { try $0.ending(at: last).tally(subject, of: query, from: start) }, of: chain)
            case .read(let chain, _, .verify(let verification)), .read(let chain, _, .verifyCopy(_, let verification)):
                return encoded(try await verify(try copy(of: chain), verification))
            case .catchUp(let node):
                await catchUp(leaving: node)
                return encoded(true)
            }
        } catch {
            return CopyAnswer.encode(TrailAnswer<Bool>(error: "\(error)"))
        }
    }

    func copy(of chain: ChainID) throws -> TrailCopy {
        guard let copy = copies[chain] else {
            throw CommandFailure(description: "it has no copy of the audit trail of node \(chain.node)")
        }
        return copy
    }

    /// Reads this node's files of a chain.
    func read<Value: Sendable>(_ chain: ChainID, _ body: @escaping @Sendable (ChainReader) throws -> Value) async throws
        -> Value
    {
        guard chain == ChainID(node: ownNodeID) else {
            let copy = try copy(of: chain)
            return try await readingDisk.run { try body(copy.reader) }
        }
        // An empty trail must not answer: it says nothing about the records that this node had before its files were
        // lost.
        guard let trail, trail.head.count > 0 else { throw TrailRequest.noTrail }
        return try await ownDisk.run { try body(trail.reader) }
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
