internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

/// Finds out whether a standby has taken over from this region (regions.md R4).
extension StandbyQueries {
    /// Returns the standbys that have taken over, and that this region has not finished rejoining, sorted. Whatever
    /// can add one must invalidate the store's `ServingCache`.
    func standbysThatTookOver() throws -> [String] {
        let standbys = try store.environment.read { txn in try regionsWithRuleReplicas(in: txn) }
        guard !standbys.isEmpty else { return [] }
        let counts = try store.replicas.takenOverCountByRegion()
        return try standbys.filter { try counts[$0] != nil || isRejoining($0) || hasUndeliveredTakeover(by: $0) }
            .sorted()
    }

    /// Whether any of the items now belongs to `standby`, which has taken over. This region keeps what the standby never
    /// received, and what was detached here.
    func hasLost(_ items: [ItemSelector], to standby: String) throws -> Bool {
        try store.environment.read { txn in
            let rules = try record(.outgoing, of: standby, in: txn).rules
            let home = try store.sharedAccounts.home(in: txn)
            let hasLostAccounts = home?.region == standby && home?.isTakenOver == true
            let hasOldAccounts = try awaitsAccounts(of: standby, in: txn) || hasLostAccounts
            let expectsClaims = try takeoverCheck(with: standby, in: txn).hasTakenOver
            return try items.contains { item in
                let isShared = try isAccount(item.key.account, sharedWith: standby, in: txn) || hasLostAccounts
                let isCovered = isShared && rules.contains { $0.overlaps(item) }
                guard item.match == .item, let number = try number(of: item, in: txn) else { return isCovered }
                guard let replication = try store.replicas.replication(of: number, in: txn) else { return false }
                if replication.successor != nil { return true }
                if let origin = replication.origin {
                    return origin.region == standby && (replication.hasJustRejoined || isCovered && hasOldAccounts)
                }
                // The standby's claim to this primary may still be on the way.
                return expectsClaims && replication.mayBeClaimed(by: standby)
            }
        }
    }

    /// Whether a rejoin has left old values or rights here that the region has not replaced yet.
    private func isRejoining(_ region: String) throws -> Bool {
        try store.withIndex(ReplicationGroup.self) { index, txn in
            try awaitsAccounts(of: region, in: txn) || index.entries[.rejoining(region)] != nil
        }
    }

    func awaitsAccounts(of region: String, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard try store.sharedAccounts.isRejoining(in: txn) else { return false }
        return try store.sharedAccounts.home(in: txn)?.region == region
    }

    func number(of item: ItemSelector, in txn: borrowing ReadTransaction) throws -> UInt64? {
        switch item.kind {
        case .secret:
            guard let name = SecretName(item.key.name) else { return nil }
            return try store.secrets.record(SecretKey(account: item.key.account, name: name), in: txn)?.number
        case .parameter:
            guard let name = try? ParameterName(item.key.name) else { return nil }
            return try store.parameters.number(of: ParameterID(account: item.key.account, name: name), in: txn)
        }
    }

    /// Whether the region has answered that it has taken over items that are still primaries here. The target of a
    /// switch-over may give that answer too, but its source has no such primaries left.
    package func hasUndeliveredTakeover(by region: String) throws -> Bool {
        guard try takeoverCheck(with: region).hasTakenOver else { return false }
        // A reverted cluster receives no claim, and its disks may be older than all items.
        return try store.revert() != nil
            || store.withIndex(DeliveredPrimary.self) { index, _ in index.entries[.init(region: region)] != nil }
    }
}

extension SecretReplication {
    /// Whether this is a primary that the region may have received, even if no confirmation has come back.
    func mayBeClaimed(by region: String) -> Bool {
        guard let replica = replica(in: region) else { return false }
        return replica.deliveredUpToValueNumber != nil || replica.status == .inProgress && !isDetached
    }
}

extension StandbyRule {
    /// Whether the rule covers any name that `item` selects.
    func overlaps(_ item: ItemSelector) -> Bool {
        let name = item.key.name
        if covers(item.kind == .secret ? .secret : .parameter, named: name, in: item.key.account) { return true }
        guard item.match == .prefix, account == nil || account == item.key.account else { return false }
        return prefix.utf8.starts(with: name.utf8)
            || item.kind == .parameter && prefix.utf8.starts(with: name.utf8.dropFirst())
    }
}

/// Indexes the primaries by the regions that may have received them. Entries have no meaningful timestamp.
private struct DeliveredPrimary: RowGroup {
    let region: String

    static var table: TableDescription { .replication }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let replication = try store.decode(ReplicationRow.self, stored: value, at: key.span.bytes).replication
        return replication.replicas.filter { replication.mayBeClaimed(by: $0.region) }
            .reduce(into: [:]) { $0[Self(region: $1.region)] = Timestamp(millisecondsSince1970: 0) }
    }
}
