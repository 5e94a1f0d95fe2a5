internal import Crypto
internal import LMDB
internal import Rotation
internal import Secrets
internal import State

/// One batch of the resources that a released switch-over has yet to hand over.
struct HandoverBatch {
    /// Primaries that can be demoted.
    var primaries: [LocalResource] = []
    /// Former primaries that have had no delivery from the target, which may therefore not have taken them over.
    var demoted: [ReplicatedResource] = []
    /// Whether a primary was left out because the target lacks one of its changes.
    var hasLaggingPrimary = false
    /// The resource number after which the next batch starts; nil for the last batch.
    var nextCursor: UInt64?
}

/// Builds and evaluates the messages of the ``SwitchOverChannel``.
extension StateStore {
    /// Returns nil unless the switch-over is released and may proceed.
    func handoverBatch(of switchOver: SwitchOver, after cursor: UInt64) throws -> HandoverBatch? {
        try environment.read { txn in
            let target = switchOver.target
            guard let stored = try activeSwitchOver(in: txn), stored.id == switchOver.id, stored.phase == .released,
                try blocker(of: stored, in: txn) == nil
            else { return nil }
            var batch = HandoverBatch()
            try scanReplication(after: cursor, in: txn) { resource, replication in
                if case .replica(let origin) = replication, origin.region == target,
                    origin.requestIndex == SecretReplication.Origin.demotedRequestIndex,
                    origin.promotionEpoch == stored.epoch
                {
                    batch.demoted.append(resource.id)
                } else if let replica = try movingReplica(of: resource.number, replication, to: target, in: txn) {
                    if try isUpToDate(replica, of: resource.number, in: txn) {
                        batch.primaries.append(resource)
                    } else {
                        batch.hasLaggingPrimary = true
                    }
                }
                guard batch.primaries.count + batch.demoted.count == StateLimits.deliveriesPerBatchMax else {
                    return .continue
                }
                batch.nextCursor = resource.number
                return .stop
            }
            return batch
        }
    }

    /// Whether this region still has a role that a switch-over to `target` would move.
    func hasRoles(movingTo target: String) throws -> Bool {
        try environment.read { txn in
            guard try accountsHome(in: txn)?.region != scope.region else { return true }
            var hasPrimary = false
            try scanReplication(after: 0, in: txn) { resource, replication in
                hasPrimary = try movingReplica(of: resource.number, replication, to: target, in: txn) != nil
                return hasPrimary ? .stop : .continue
            }
            return hasPrimary
        }
    }

    /// Describes this region as the target of a switch-over from `source`.
    func switchOverTargetState(for source: RegionRecord, needing functions: [FunctionRequest.Entry]) throws
        -> SwitchOverTargetState
    {
        var state = try environment.read { txn in
            let home = try accountsHome(in: txn)
            var report = SwitchOver.TargetReport(
                historyID: source.localHistoryID, highestEpoch: try highestRegionEpoch(in: txn))
            if try activeSwitchOver(in: txn) != nil {
                report.objection = .hasOwnSwitchOver
            } else if source.isPaused {
                report.objection = .isPaused
            } else if try !sharesAccounts(with: source.region.name, in: txn) {
                report.objection = .accountsNotShared
            } else if let contested = try accountSyncStates(in: txn).first(where: { $0.syncState == .contested }) {
                report.objection = .contestedAccount(contested.account)
            }
            return SwitchOverTargetState(
                report: report, homeRegion: home?.region, pairedRegions: try regions(in: txn).map(\.region.name),
                accounts: [])
        }
        state.accounts = try accountSummaries()
        for function in functions where state.report.objection == nil {
            let copy = FunctionSource(region: source.region.name, key: function.key)
            if try !isFunctionCopyCurrent(copy, version: function.version) {
                state.report.objection = .functionBehind(function.key)
            }
        }
        return state
    }

    /// Adds the objections that need the state of both regions.
    func report(for switchOver: SwitchOver, from target: SwitchOverTargetState) throws -> SwitchOver.TargetReport {
        var report = target.report
        guard report.objection == nil else { return report }
        let homeRegion = try accountsHome()?.region
        if homeRegion != target.homeRegion {
            report.objection = .accountsNotShared
        } else if let region = switchOver.scope.followingRegions.first(where: { !target.pairedRegions.contains($0) }) {
            report.objection = .notPaired(with: region)
        } else if homeRegion == scope.region, switchOver.phase == .fenced {
            // Compares digests, since an account that could not be delivered also stops being pending.
            let digests = Dictionary(target.accounts.map { ($0.account, $0.digest) }) { first, _ in first }
            let isTruncated = target.accounts.count == AccountSummary.countMax
            report.objection = try accounts().first { account in
                guard let digest = digests[account] else { return !isTruncated }
                return try [RowDigest](of: account, in: self).digest != digest
            }.map(SwitchOverObjection.accountBehind)
        }
        return report
    }
}
