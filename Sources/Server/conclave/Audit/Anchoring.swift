internal import AuditTrail
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Raft
internal import SecretStore

/// What a node and the replicated state exchange once a second: the state gives the records that the node owes, and takes the head of its trail.
struct Anchoring: Sendable {
    /// A younger call most likely brings a receipt, and is not looked for in the files. In milliseconds.
    private static let receiptTime: Int64 = 500
    /// How long a call whose change is done may take to write its own record, in milliseconds.
    private static let patience: Int64 = 20_000

    private let trail: Trail
    private let member: ClusterMember
    private let store: SecretStore
    /// The last anchor that this process is known to have set.
    private(set) var anchored = ChainHead.empty
    /// Debts that are in the trail, and still in the state.
    private var paid: Set<AuditDebt.Key> = []

    init(_ trail: Trail, _ member: ClusterMember, _ store: SecretStore) { (self.trail, self.member, self.store) = (trail, member, store) }

    /// - Returns: The records that were found lost, and whether more debts wait.
    mutating func step() async throws -> (loss: ClosedRange<UInt64>?, hasMore: Bool) {
        let own = member.node.id
        let receipts = trail.receipts.take()
        if member.node.board.featureLevel >= .eighth { paid.formUnion(receipts.map { AuditDebt.Key(node: own, request: $0) }) }
        // The leader writes what nodes owe that are gone for ever.
        let gone = member.node.board.facts.role == .leader ? try store.nodes().filter { $0.state != .active }.map(\.id) : []
        for node in [own] + gone where !trail.isFailing { try await pay(for: node) }
        var certain = try await trail.receipts.takeTurn()
        defer { trail.receipts.endTurn(at: certain) }
        if let certain { anchored = certain }
        // If this node's state is behind, the command is refused.
        let former = try certain ?? store.auditAnchor(of: own).head
        let loss = former == anchored ? nil : try await blocking { [trail] in try trail.loss(against: former) }
        let (head, keys) = (trail.head, Array(paid.prefix(AnchorTrail.paidMax)))
        guard head != anchored || !keys.isEmpty else { return (nil, false) }
        certain = nil
        guard try await member.change(.anchorTrail(AnchorTrail(of: own, from: former, to: head, loss: loss, paid: keys))) == .done
        else { return (nil, false) }
        (anchored, certain) = (head, head)
        paid.subtract(keys)
        return (loss, keys.count > AnchorTrail.paidMax / 2)
    }

    private mutating func pay(for node: NodeID) async throws {
        let (keys, records) = try await blocking { [self] in try due(from: node) }
        let eventLoop = MultiThreadedEventLoopGroup.singleton.any()
        for written in records.map({ trail.append($0, on: eventLoop) }) {
            guard try await written.get() else { return }
        }
        paid.formUnion(keys)
    }

    /// The debts that are paid once these records are written. Most are of calls that have written their own.
    private func due(from node: NodeID) throws -> ([AuditDebt.Key], [AuditRecord]) {
        let debts = try store.auditDebts(of: node, limit: AnchorTrail.paidMax).filter { !paid.contains($0.key) && !awaitsReceipt($0) }
        guard let start = debts.map(\.recordCount).min() else { return ([], []) }
        let isOwn = node == member.node.id
        let requests = debts.compactMap(\.call?.request) + debts.flatMap(\.acts).map(\.request)
        var isKnown = isOwn ? try trail.find(Set(requests), after: start) : [:]
        var (keys, records) = ([AuditDebt.Key](), [AuditRecord]())
        for debt in debts {
            if var call = debt.call, isKnown[call.request] != true {
                if isOwn, isKnown[call.request] == nil, mayBeUnderWay(call) { continue }
                call.fields.add(.outcome, AuditOutcome.ok.rawValue)
                call.fields.add(.addendum, isKnown[call.request] == nil ? "SERVICE_OUTAGE" : "UPDATED_DATA")
                records.append(call)
                isKnown[call.request] = true
            }
            records += debt.acts.filter { isKnown[$0.request] == nil }
            keys.append(debt.key)
        }
        return (keys, records.sorted { $0.time < $1.time })
    }

    private func awaitsReceipt(_ debt: AuditDebt) -> Bool {
        guard debt.key.isOfCall, let call = debt.call, call.time >= trail.opening.time, !call.isOfOperator else { return false }
        return abs(WallClock.now.millisecondsSince1970 - call.time) < Self.receiptTime
    }

    private func mayBeUnderWay(_ call: AuditRecord) -> Bool {
        guard call.time >= trail.opening.time else { return false }
        // An operator's command may write for minutes.
        let factor: Int64 = call.isOfOperator && trail.missedCount == 0 ? 30 : 1
        return abs(WallClock.now.millisecondsSince1970 - call.time) < factor * Self.patience
    }
}

extension AuditRecord {
    fileprivate var isOfOperator: Bool { fields[.callerType] == "Operator" }
}
