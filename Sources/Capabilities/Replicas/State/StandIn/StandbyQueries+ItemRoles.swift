internal import LMDB
package import State

/// Which region is the primary, according to the secrets and parameters. Unlike rules, they outlast a pairing.
package struct ItemRoles: Sendable {
    /// Whether an item here is a replica of the other region's.
    package var hasReplicas = false
    /// Whether this region has taken over an item from the other.
    package var hasTakenOver = false
}

extension StandbyQueries {
    /// Scans all replicated items.
    package func itemRoles(towards region: String) throws -> ItemRoles {
        try store.environment.read { txn in
            var roles = ItemRoles()
            try store.replicas.forEachReplication(in: txn) { row in
                if row.replication.primaryRegion == region { roles.hasReplicas = true }
                if case .primary(_, let former?) = row.replication, former.region == region, !row.replication.isDetached
                {
                    roles.hasTakenOver = true
                }
            }
            return roles
        }
    }

    /// Whether the accounts follow a region whose items this one has taken over. A contested account should then not be
    /// replaced: the primary would lose its identities, and refuse changes to them. May scan all replicated items.
    package func followsFormerPrimary(_ region: String) throws -> Bool {
        guard try store.sharedAccounts.home()?.region == region, try store.replicas.region(region)?.lastPromotion != nil
        else { return false }
        let roles = try itemRoles(towards: region)
        return roles.hasTakenOver && !roles.hasReplicas
    }

    /// Whether the item exists here, and has its primary in another region.
    package func isReplica(_ item: ItemSelector) throws -> Bool {
        try store.environment.read { txn in
            guard let number = try number(of: item, in: txn) else { return false }
            return try store.replicas.replication(of: number, in: txn)?.primaryRegion != nil
        }
    }
}
