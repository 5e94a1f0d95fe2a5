internal import LMDB
package import State

/// Finds the followers that restores have left ahead of the region that they follow (regions.md R3, R14).
extension ReplicaQueries {
    /// Sets ``PromotionPlan/mayBeFollowed``, and what the plan says of such a follower.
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
        guard plan.mayBeFollowed, let timeline = try self.timeline(ofRegion: region, in: txn) else { return }
        plan.holdsLostChanges = try !replicas(of: region, outside: timeline, in: txn).isEmpty
    }

    /// Whether the accounts or any replica here follow `region`.
    package func follows(_ region: String) throws -> Bool {
        let plan = try promotionPlan(from: region)
        return plan.hasResources || plan.movesHome
    }

    /// Returns the ARNs of the accounts' roots and of the replicas that have a change from `region` which is no part of
    /// `timeline`. It reads every replication row.
    package func changesReceived(from region: String, outside timeline: ClusterTimeline) throws -> [String] {
        try store.environment.read { txn in
            let knownTimeline = try self.timeline(ofRegion: region, in: txn) ?? .founding
            var arns: [String] = []
            for (account, syncState) in try store.sharedAccounts.syncStates(in: txn) where syncState == .follows {
                // A home that took back lost identities in an earlier resume has kept their version.
                guard let version = try store.sharedAccounts.accountVersion(of: account, in: txn),
                    version.region == region, !version.isInitial, knownTimeline.includes(version.position),
                    !timeline.includes(version.position)
                else { continue }
                arns.append(store.comparisons.rootARN(of: account))
            }
            return try arns + replicas(of: region, outside: timeline, in: txn)
        }
    }

    private func replicas(of region: String, outside timeline: ClusterTimeline, in txn: borrowing ReadTransaction)
        throws
        -> [String]
    {
        var arns: [String] = []
        try forEachReplication(in: txn) { row in
            guard let origin = row.replication.origin, origin.region == region, origin.position.index != .max,
                !timeline.includes(origin.position)
            else { return }
            arns.append(row.resource.arn(in: store.scope))
        }
        return arns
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
