internal import LMDB
internal import State

/// Finds out whether two regions follow each other, before one is promoted (regions.md R3).
extension ReplicaQueries {
    /// Sets ``PromotionPlan/mayBeFollowed`` and ``PromotionPlan/isFollowed``.
    func checkWhetherFollowed(by region: String, for plan: inout PromotionPlan, in txn: borrowing ReadTransaction)
        throws
    {
        // A copy overwrites nothing before its resume, which compares the regions itself.
        guard try store.timeline(in: txn).isActive || self.region(region, in: txn)?.isPaused == false else { return }
        let isHomeMutual =
            try plan.movesHome && store.get(ReportedHome.key, in: txn)?.value.region == store.scope.region
        var isMutual = isHomeMutual
        var isUnconfirmed =
            try plan.movesHome && store.sharedAccounts.isRejoining(in: txn)
            || hasQuestionSinceRestore(for: region, in: txn)
        try forEachReplication(in: txn) { row in
            guard let origin = row.replication.origin, origin.region == region else { return }
            if origin.orphanState == .ahead || origin.orphanState == .behind { isMutual = true }
            if row.replication.hasJustRejoined, !origin.isOrphaned { isUnconfirmed = true }
        }
        plan.mayBeFollowed = isMutual || isUnconfirmed
        plan.isFollowed =
            isMutual && isHomeMutual == plan.movesHome
            && plan.orphans.count == plan.replicas.count + plan.parameters.count
    }

    /// Whether this cluster was restored or reverted, and `region` has yet to confirm that it has a replica's primary.
    private func hasQuestionSinceRestore(for region: String, in txn: borrowing ReadTransaction) throws -> Bool {
        guard try store.timeline(in: txn).parent != nil else { return false }
        var hasQuestion = false
        for kind in [ReplicatedResource.Kind.secret, .parameter] where !hasQuestion {
            try forEachDelivery(to: region, of: kind, in: txn) { _, row in
                hasQuestion = row.kind == .resendRequested
                return hasQuestion ? .stop : .continue
            }
        }
        return hasQuestion
    }
}
