internal import AuditTrail
internal import CommandLine
internal import FoundationEssentials
internal import NIOCore
internal import Node
internal import Operator
internal import Raft
internal import State

/// Gives a running node access to its cluster's audit trails, for operator commands and for LookupEvents.
struct AuditHandler: ClusterTrails {
    let copier: TrailCopier

    private var clusterMember: ClusterMember { copier.clusterMember }
    private var store: StateStore { copier.store }

    func chainKeys() throws -> [UInt64] { try copier.trailKeys() }

    func search(_ query: AuditQuery, on node: UInt64, from start: UInt64, limit: Int) async throws -> AuditPage {
        try await readStep(in: node, .search(query, from: start, limit: limit), query, from: start)
    }

    func sendUsingCopies(_ chainKey: UInt64, _ request: TrailRequest) async throws -> Data {
        func json(_ value: some Codable) throws -> Data { try JSONEncoder().encode(TrailAnswer(value: value)) }
        switch request {
        case .search(let query, let start, _):
            return try json(try await readStep(in: chainKey, request, query, from: start) as AuditPage)
        case .tally(_, let query, let start):
            return try json(try await readStep(in: chainKey, request, query, from: start) as AuditTally)
        case .verify: return try await send(chainKey, request)
        case .verifyCopy(let chain, _):
            return try json(
                try await copier.sendAndDecode(chainKey, .read(chain, through: .max, request)) as Verification)
        }
    }

    /// Runs one step of a search or tally on the trail with this ``ChainID/key``. Falls back to other nodes' copies for
    /// records that the trail's own node cannot supply.
    private func readStep<Step: ReadingStep>(
        in chainKey: UInt64, _ request: TrailRequest, _ query: AuditQuery, from start: UInt64
    ) async throws -> Step {
        try await TrailRouter(copier: copier, query: query, startRecord: start, trailRequest: request).readStep(
            in: chainKey
        ) {
            try TrailAnswer.value(in: try await send(chainKey, request))
        }
    }

    func send(_ node: UInt64, _ request: TrailRequest) async throws -> Data {
        let request = ByteBuffer(bytes: try JSONEncoder().encode(request))
        if node == clusterMember.node.id.raw {
            return Data(await TrailRequest.answer(request, from: copier.trail, of: node).readableBytesView)
        }
        guard let answer = try? await clusterMember.queryAudit(of: NodeID(node), request) else {
            throw CommandFailure("it does not answer")
        }
        return Data(answer.readableBytesView)
    }

    /// - Parameter copyListMaxAge: The maximum age of the cached list of copies. Refreshing it queries all other nodes.
    func overview(copyListMaxAge: Swift.Duration) async throws -> AuditOverview {
        // Trails must be readable even without a quorum.
        let isCurrent = (try? await clusterMember.catchUp()) != nil
        if !isCurrent { await clusterMember.stateHandle.waitUntilVisibleOrStalled() }
        let members = try AuditOverview.Member.all(in: store)
        let storedChains = await copier.refreshKnownChains(unlessWithin: copyListMaxAge)
        let copies = storedChains.filter { !$0.isOriginal }.sorted {
            ($0.chain.key, $0.holder) < ($1.chain.key, $1.holder)
        }
        return AuditOverview(
            region: store.scope.region, members: members, isCurrent: isCurrent, copies: copies,
            searched: try chainKeys(), recordsSessionSources: try store.level() >= .v0_14 ? true : nil)
    }
}

extension NodeContext {
    var auditHandler: AuditHandler { get throws { try capability(AuditCapability.self).handler } }
}
