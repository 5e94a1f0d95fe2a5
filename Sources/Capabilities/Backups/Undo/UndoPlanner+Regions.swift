internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// An item's part in replication between regions when it was deleted.
enum RoleAtDeletion: Sendable {
    case primary(standbyRegions: [String])
    case replica(of: String, isRuleReplica: Bool)

    init(_ replication: SecretReplication) {
        self =
            replication.primaryRegion.map { .replica(of: $0, isRuleReplica: replication.isRuleReplica) }
            ?? .primary(standbyRegions: replication.replicas.map(\.region))
    }
}

/// Decides which region undoes an item's changes: the one that owns it now, wherever they were made.
extension UndoPlanner {
    /// Counts the changed items that other regions own.
    func changedReplicas() throws -> [UndoReport.ChangedReplicas] {
        guard try !store.replicas.regions().isEmpty else { return [] }
        var counts: [String: Int] = [:]
        for item in history.items {
            if let region = try owningRegion(of: item) { counts[region, default: 0] += 1 }
        }
        return counts.sorted { $0.key < $1.key }.map { .init(primaryRegion: $0.key, count: $0.value) }
    }

    /// - Returns: Nil if this region owns the item.
    func owningRegion(of item: ItemID) throws -> String? {
        try store.environment.read { txn in
            if let revision = try ItemRevision.load(item, in: store, txn) { return revision.replication?.primaryRegion }
            // A deleted item takes no part in a takeover. The rules and the accounts' home show where it would be.
            let home = try store.sharedAccounts.home(in: txn)
            let isHome = home?.region == store.scope.region && home?.isTakenOver == false
            let senders = try regions(.incoming, covering: item, in: txn)
            let receivers = try regions(.outgoing, covering: item, in: txn)
            switch history.roleAtDeletion(of: item) {
            case nil: return nil
            case .primary(let standbyRegions)?:
                return senders.first { standbyRegions.contains($0) && $0 == home?.region }
            case .replica(let region, let isRuleReplica)?:
                guard let record = try store.replicas.region(region, in: txn) else {
                    return isRuleReplica ? nil : region
                }
                let hasTakenOver =
                    record.lastPromotion != nil && receivers.contains(region) && (isHome || senders.isEmpty)
                return hasTakenOver ? nil : senders.first { $0 == home?.region } ?? region
            }
        }
    }

    private func regions(_ direction: StandbyRecord.Direction, covering item: ItemID, in txn: borrowing ReadTransaction)
        throws -> [String]
    {
        try store.standby.records(direction, in: txn).filter { record in
            record.rules.contains { rule in
                switch item {
                case .secret(let key): rule.covers(.secret, named: key.name.rawValue, in: key.account)
                case .parameter(let id): rule.covers(.parameter, named: id.name.path, in: id.account)
                }
            }
        }.map(\.region)
    }
}
