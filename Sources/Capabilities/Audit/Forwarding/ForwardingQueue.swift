internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Operator
internal import Processes
internal import Synchronization

/// Records of one chain that a sink has not confirmed.
struct Backlog: Sendable {
    let chain: ChainID
    let records: ClosedRange<UInt64>
}

/// Supplies the records that a ``Forwarder`` sends, and remembers which of them its sink has confirmed.
protocol ForwardingQueue: Sendable {
    /// The records to send next; nil if there are none.
    var backlog: Backlog? { get }

    func page(of chain: ChainID, from start: UInt64, limit: Int) async throws -> AuditPage
    /// Notes that the sink has the chain's records before `nextRecord`.
    func confirm(_ chain: ChainID, before nextRecord: UInt64) async
}

/// The records of this node's own trail. The position is stored next to the trail, in `forwarded-SINK`.
final class OwnRecordsQueue: ForwardingQueue {
    let sinkName: String
    private let trail: Trail
    private let copier: TrailCopier
    private let positionFile: String
    private let position: Atomic<UInt64>

    init(for sinkName: String, from trail: Trail, copier: TrailCopier) {
        self.sinkName = sinkName
        self.trail = trail
        self.copier = copier
        let file = "\(copier.directory.auditDirectory)/forwarded-\(sinkName)"
        positionFile = file
        // If the position file is missing or not signed by this node, all records are sent again.
        let text = (try? TextFile.read(file)) ?? ""
        let savedPosition = UInt64(text.prefix { $0 != " " }) ?? 1
        let start =
            text == Self.signedPositionLine(savedPosition, sinkName, trail)
            ? min(savedPosition, trail.atStartup.count + 1) : 1
        position = Atomic(start)
        copier.setForwardedPosition(start, of: ChainID(node: copier.localNodeID), to: sinkName)
    }

    private static func signedPositionLine(_ position: UInt64, _ sinkName: String, _ trail: Trail) -> String {
        "\(position) \(trail.signature(of: "\(sinkName) \(position)"))\n"
    }

    /// The first record that the sink has not confirmed.
    var nextRecord: UInt64 { position.load(ordering: .relaxed) }

    var backlog: Backlog? {
        let (first, last) = (nextRecord, trail.head.count)
        return first > last ? nil : Backlog(chain: ChainID(node: copier.localNodeID), records: first...last)
    }

    func page(of chain: ChainID, from start: UInt64, limit: Int) async throws -> AuditPage {
        try await runBlocking { [trail] in try trail.search(AuditQuery(), from: start, limit: limit) }
    }

    func confirm(_ chain: ChainID, before nextRecord: UInt64) async {
        position.store(nextRecord, ordering: .relaxed)
        copier.setForwardedPosition(nextRecord, of: chain, to: sinkName)
        // Ignore write errors: a full disk must not stop forwarding, which lets old records be deleted. At worst some
        // records are sent twice.
        try? await runBlocking { [self] in
            try TextFile.write(Self.signedPositionLine(nextRecord, sinkName, trail), to: positionFile)
        }
    }
}

/// The records that their own node cannot forward, read from any node's copy. It is empty on all nodes but one.
struct CopiedRecordsQueue: ForwardingQueue {
    let sinkName: String
    let copier: TrailCopier

    /// Nil also while the members cannot be read. Housekeeping then reports the error, and deletes no copies.
    var backlog: Backlog? { copier.forwardsCopies(to: sinkName) ? try? copier.copyBacklogs(for: sinkName).first : nil }

    func page(of chain: ChainID, from start: UInt64, limit: Int) async throws -> AuditPage {
        let query = AuditQuery()
        let router = TrailRouter<AuditPage>(
            copier: copier, query: query, startRecord: start, trailRequest: .search(query, from: start, limit: limit))
        let page = try await router.readStep(in: chain.key) { throw NodeUnreachable() }
        guard page.next > start else { throw CommandFailure("no copy of record \(start) can be read now") }
        return page
    }

    func confirm(_ chain: ChainID, before nextRecord: UInt64) async {
        copier.setForwardedPosition(nextRecord, of: chain, to: sinkName)
    }
}
