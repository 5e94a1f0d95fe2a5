internal import ByteCodec
internal import Crypto
internal import LMDB
internal import RegionLinks
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// One batch of the resources that a switch-over has yet to hand over.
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
extension SwitchOverQueries {
    /// Returns nil unless the handover has begun and may proceed.
    func handoverBatch(of switchOver: SwitchOver, after cursor: UInt64) throws -> HandoverBatch? {
        try store.environment.read { txn in
            let target = switchOver.target
            guard let stored = try store.standby.activeSwitchOver(in: txn), stored.id == switchOver.id,
                stored.phase == .handover,
                try blocker(of: stored, in: txn) == nil
            else { return nil }
            var batch = HandoverBatch()
            try store.replicas.scanReplication(after: cursor, in: txn) { resource, replication in
                if case .replica(let origin) = replication, origin.region == target,
                    origin.isDemoted,
                    origin.promotionEpoch == stored.epoch
                {
                    batch.demoted.append(resource.id)
                } else if let replica = try store.standby.movingReplica(
                    of: resource.number, replication, to: target, in: txn)
                {
                    if try isUpToDate(replica, of: resource.number, in: txn) {
                        batch.primaries.append(resource)
                    } else if replica.status != .failed(.nameTaken) {
                        // A replica that was detached during the handover never catches up, so its primary stays here.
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
    package func hasPrimariesOrHome(toMoveTo target: String) throws -> Bool {
        try store.environment.read { txn in
            guard try store.sharedAccounts.home(in: txn)?.region != store.scope.region else { return true }
            var hasPrimary = false
            try store.replicas.scanReplication(after: 0, in: txn) { resource, replication in
                hasPrimary =
                    try store.standby.movingReplica(of: resource.number, replication, to: target, in: txn) != nil
                return hasPrimary ? .stop : .continue
            }
            return hasPrimary
        }
    }

    /// Describes this region as the target of a switch-over from `source`.
    func targetState(for source: RegionRecord, needing functions: [FunctionRequest.Entry], withAccounts: Bool)
        throws
        -> SwitchOverTargetState
    {
        var state = try store.environment.read { txn in
            let home = try store.sharedAccounts.home(in: txn)
            var report = SwitchOver.TargetReport(
                historyID: source.localHistoryID, highestEpoch: try highestRegionEpoch(in: txn))
            if try store.standby.activeSwitchOver(in: txn) != nil {
                report.refusalReason = .hasOwnSwitchOver
            } else if source.isPaused {
                report.refusalReason = .isPaused
            } else if try !store.standby.sharesAccounts(with: source.region.name, in: txn) {
                report.refusalReason = .accountsNotShared
            } else if let contested = try store.sharedAccounts.syncStates(in: txn).first(where: {
                $0.syncState == .contested
            }) {
                report.refusalReason = .contestedAccount(contested.account)
            }
            return SwitchOverTargetState(
                report: report, homeRegion: home?.region,
                pairedRegions: try store.replicas.regions(in: txn).map(\.region.name),
                accounts: [])
        }
        if withAccounts {
            state.accounts = try store.sharedAccounts.accountSummaries()
            let followingAccounts = try store.sharedAccounts.syncStates().filter { $0.syncState == .follows }.map(
                \.account)
            state.remainingAccountsDigest = try digest(
                ofAccounts: Array(followingAccounts.dropFirst(state.accounts.count)))
        }
        // Checks in the order in which functions are copied, so that the reported one changes and shows progress.
        for function in functions.reversed() where state.report.refusalReason == nil {
            let copy = RegionalFunctionKey(region: source.region.name, key: function.key)
            if try !store.functions.isFunctionCopyCurrent(copy, version: function.version) {
                state.report.refusalReason = .functionBehind(function.key)
            }
        }
        return state
    }

    /// Adds the refusal reasons that need the state of both regions.
    func report(for switchOver: SwitchOver, from target: SwitchOverTargetState) throws -> SwitchOver.TargetReport {
        var report = target.report
        // A change to the function's role may still be on its way.
        if case .functionUnusable(let key, _)? = report.refusalReason,
            try store.sharedAccounts.pending(for: switchOver.target).contains(where: { $0.account == key.account })
        {
            report.refusalReason = .accountBehind(key.account)
        }
        guard report.refusalReason == nil else { return report }
        let homeRegion = try store.sharedAccounts.home()?.region
        if homeRegion != target.homeRegion {
            report.refusalReason = .accountsNotShared
        } else if let region = switchOver.scope.followingRegions.first(where: { !target.pairedRegions.contains($0) }) {
            report.refusalReason = .notPaired(with: region)
        } else if homeRegion == store.scope.region, switchOver.phase == .fenced {
            // Compares digests, since an account that could not be delivered also stops being pending.
            let digests = Dictionary(target.accounts.map { ($0.account, $0.digest) }) { first, _ in first }
            var accountBehind = try store.accounts().first { account in
                try digests[account].map { try [RowDigest](of: account, in: store).digest != $0 } ?? false
            }
            let remainingAccounts = try store.accounts().filter { digests[$0] == nil }
            if accountBehind == nil, try digest(ofAccounts: remainingAccounts) != target.remainingAccountsDigest {
                accountBehind = remainingAccounts.first
            }
            report.refusalReason = accountBehind.map(TargetRefusalReason.accountBehind)
        }
        return report
    }

    /// Returns one digest of the accounts' numbers and shared rows; nil if there are no accounts.
    func digest(ofAccounts accounts: [AccountID]) throws -> Digest? {
        guard !accounts.isEmpty else { return nil }
        var bytes: [UInt8] = []
        for account in accounts {
            bytes.write(account)
            bytes.write(raw: try [RowDigest](of: account, in: store).digest.bytes)
        }
        return SHA256.hash(bytes.span.bytes)
    }
}
