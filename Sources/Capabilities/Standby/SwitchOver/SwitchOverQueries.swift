internal import ByteCodec
internal import CommandLine
package import LMDB
package import Replicas
internal import Rotation
package import State

/// What keeps a switch-over from taking its next step.
package struct SwitchOverBlocker: Equatable, Sendable {
    /// For a transient blocker, what is awaited; otherwise the cause and its fix.
    package var text: String
    /// Whether it should end without an operator.
    package var isTransient = false
    /// The ARNs of the secrets that ``text`` names because their rotation is failing.
    package var failingRotations: [String] = []

    private static let listedSecretsMax = 20

    package static func waiting(for text: String) -> Self { Self(text: text, isTransient: true) }

    static func failingRotations(_ arns: [String]) -> Self {
        let listed = Array(arns.prefix(listedSecretsMax))
        let rest = arns.count > listed.count ? " and \(arns.count - listed.count) more" : ""
        return Self(
            text: "the rotation is failing for \(listed.joined(separator: ", "))\(rest); for each, fix the cause that "
                + "'conclave rotation show SECRET' gives and run 'conclave rotation retry SECRET', or give up with "
                + "'conclave rotation abandon SECRET'",
            failingRotations: listed)
    }
}

/// The result of one scan of the primaries that a switch-over moves.
package struct SwitchOverScanResult {
    package var scope = SwitchOverScope()
    /// The highest promotion epoch of anything that moves, or of any promotion of this region.
    var highestEpoch: UInt32 = 0
    /// Set if the target lacks a resource, or part of one, because its replica has failed.
    package var blocker: SwitchOverBlocker?
}

extension StateStore {
    package var switchOver: SwitchOverQueries { SwitchOverQueries(store: self) }
}

/// Queries about switch-overs. `apply` decides by the same functions that tell the operator what is missing.
package struct SwitchOverQueries: Sendable {
    package let store: StateStore

    /// Whether the target of a switch-over needs a copy of the secret's rotation function. That includes a demoted
    /// secret, which the target may not have taken over yet. The target accepts copies only in shared accounts.
    func movesRotation(
        of number: UInt64, _ row: ReplicationRow, to target: String, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        guard try store.standby.isAccount(row.resource.account, sharedWith: target, in: txn) else { return false }
        return try row.replication.isDemoted(to: target)
            || store.standby.movingReplica(of: number, row.replication, to: target, in: txn) != nil
    }

    /// Whether the replica has confirmed every change of its primary.
    func isUpToDate(
        _ replica: SecretReplication.Replica, of number: UInt64, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        if RegionFaultInjector.isPlanted(.handoverBeforeDrain) { return true }
        return try replica.status == .inSync
            && store.replicas.deliveryRow(to: replica.region, number, in: txn)?.changedSince == nil
    }

    /// The highest epoch of the accounts' home and of this region's promotions.
    func highestRegionEpoch(in txn: borrowing some Transaction & ~Copyable) throws -> UInt32 {
        try store.replicas.regions(in: txn).reduce(try store.sharedAccounts.home(in: txn)?.promotionEpoch ?? 0) {
            max($0, $1.lastPromotion?.epoch ?? 0)
        }
    }

    /// Reads every replication row, which takes about 0.4 s per 100,000 (40 ms measured for 10,000). The steps `begin`,
    /// `fence` and `beginHandover` each block `apply` for one scan, and `fence` also reads every rotation. The steps
    /// that change resources are batched.
    package func scan(to target: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> SwitchOverScanResult
    {
        var scan = SwitchOverScanResult(highestEpoch: try highestRegionEpoch(in: txn))
        var regions: Set<String> = []
        if let home = try store.sharedAccounts.home(in: txn), home.region == store.scope.region {
            scan.scope.movesHome = true
            regions.formUnion(home.sharedWithRegions)
        }
        try store.replicas.scanReplication(after: 0, in: txn) { resource, replication in
            guard let replica = try store.standby.movingReplica(of: resource.number, replication, to: target, in: txn)
            else {
                return .continue
            }
            if resource.id.kind == .secret { scan.scope.secretCount += 1 } else { scan.scope.parameterCount += 1 }
            scan.highestEpoch = max(scan.highestEpoch, replication.promotionEpoch)
            regions.formUnion(replication.replicas.map(\.region))
            guard scan.blocker == nil, case .failed(let result) = replica.status else { return .continue }
            let arn = resource.id.arn(in: store.scope)
            let text =
                switch result {
                case .superseded:
                    "region \(target) has not rejoined; run there: conclave region rejoin \(store.scope.region)"
                case .noAccount:
                    "region \(target) lacked the account of \(arn); if it has only just begun to follow, "
                        + "try again in a few seconds, and otherwise 'conclave status' shows the fix"
                default: "the replica of \(arn) in \(target) has failed (\(result)); 'conclave status' shows the fix"
                }
            scan.blocker = SwitchOverBlocker(text: text)
            return .continue
        }
        scan.scope.followingRegions = regions.subtracting([target]).sorted()
        return scan
    }

    // MARK: Blockers

    /// Checks what a switch-over needs until its handover begins.
    package func pairingBlocker(to target: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> SwitchOverBlocker?
    {
        let text: String
        if try store.replicas.level(ofRegion: target, in: txn) ?? .v0_1 < .v0_10 {
            text = "region \(target) has not reported a finished upgrade"
        } else if let hold = try store.replicas.deliveryPermission(to: target, in: txn).hold {
            text =
                hold == .regionPaused
                ? "region \(target) is paused; run: \(hold.command(region: target))"
                : hold.message("region \(target) is paused", region: target)
        } else if let home = try store.sharedAccounts.home(in: txn), home.isTakenOver {
            text =
                "region \(home.region) has taken over; run: \(ClusterPermissions.Hold.takenOver.command(region: home.region))"
        } else if try !store.standby.sharesAccounts(with: target, in: txn) {
            text = "the regions do not share their accounts; see 'conclave region accounts show'"
        } else {
            return nil
        }
        return SwitchOverBlocker(text: text)
    }

    /// Checks the conditions of the next step. The step also needs a ``SwitchOverScanResult`` without a blocker.
    package func blocker(of switchOver: SwitchOver, in txn: borrowing some Transaction & ~Copyable) throws
        -> SwitchOverBlocker?
    {
        let target = switchOver.target
        let historyID = try store.replicas.region(target, in: txn)?.remoteHistoryID ?? 0
        if switchOver.hasBegunHandover {
            guard try isTargetRestored(during: switchOver, in: txn) else {
                return try !store.replicas.deliveryPermission(to: target, in: txn).isAllowed
                    ? try pairingBlocker(to: target, in: txn) : nil
            }
            return SwitchOverBlocker(
                text: "region \(target) was restored or recovered meanwhile, and may have lost changes; "
                    + "take everything back with: conclave region promote --from \(target)")
        }
        if let blocker = try pairingBlocker(to: target, in: txn) { return blocker }
        guard let report = switchOver.report, report.historyID == historyID else {
            return .waiting(for: "an answer from region \(target)")
        }
        if let refusalReason = report.refusalReason {
            return refusalReason.blocker(target: target, source: store.scope.region)
        }
        if let backfill = try store.standby.record(.outgoing, of: target, in: txn).backfill {
            return .waiting(
                for: "the rules to cover existing secrets and parameters (\(backfill.visitedCount) checked)")
        }
        return try switchOver.phase == .quiescing ? rotationBlocker(target, in: txn) : drainBlocker(target, in: txn)
    }

    /// Whether the target has been restored or recovered since the handover began, so that it cannot be finished.
    func isTargetRestored(during switchOver: SwitchOver, in txn: borrowing some Transaction & ~Copyable) throws -> Bool
    {
        let historyID = try store.replicas.region(switchOver.target, in: txn)?.remoteHistoryID ?? 0
        return switchOver.hasBegunHandover && historyID != 0 && historyID != switchOver.report?.historyID
    }

    /// Waits for a running rotation. Refuses a failing one, which may never finish, and a held one, since the target
    /// would start it without a login check.
    package func rotationBlocker(_ target: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> SwitchOverBlocker?
    {
        var arns: [RotationActivity: [String]] = [:]
        for (number, activity) in try store.rotations.activeOrHeld(in: txn) {
            guard let row = try store.replicas.replicationRow(of: number, in: txn),
                try store.standby.movingReplica(of: number, row.replication, to: target, in: txn) != nil
            else { continue }
            arns[activity, default: []].append(row.resource.arn(in: store.scope))
        }
        if let failing = arns[.failing] { return .failingRotations(failing) }
        if let arn = arns[.held]?.first {
            return SwitchOverBlocker(
                text: "the rotation of \(arn) is held until its login is verified; "
                    + "run 'conclave rotation resume', and fix what it reports")
        }
        return arns[.running]?.first.map { .waiting(for: "the rotation of \($0) to finish") }
    }

    private func drainBlocker(_ target: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> SwitchOverBlocker?
    {
        if RegionFaultInjector.isPlanted(.handoverBeforeDrain) { return nil }
        var count = try store.sharedAccounts.pending(for: target, in: txn).count
        try store.scan(DeliveryRow.all(to: target), in: txn) { _, row in
            if row.changedSince != nil { count += 1 }
            return .continue
        }
        return count == 0 ? nil : .waiting(for: "region \(target) to confirm the last changes (\(count) left)")
    }
}

extension TargetRefusalReason {
    fileprivate func blocker(target: String, source: String) -> SwitchOverBlocker {
        let text: String
        switch self {
        case .accountBehind(let account): return .waiting(for: "account \(account) to reach region \(target)")
        case .functionBehind(let key): return .waiting(for: "the function \(key.name) to reach region \(target)")
        case .functionUnusable(let key, let problem):
            text =
                "region \(target) cannot rotate with the function \(key.name) of account \(key.account), "
                + "and reports: \(problem.asOneLine)"
        case .hasOwnSwitchOver: text = "region \(target) has a switch-over of its own; finish or abort that one first"
        case .isPaused: text = "region \(target) has paused this one; run there: conclave region resume \(source)"
        case .accountsNotShared:
            text = "region \(target) has another home of the accounts; run there: conclave region accounts show"
        case .contestedAccount(let account):
            text = "account \(account) does not follow in \(target); run there: conclave region accounts show"
        case .notPaired(let region):
            text = "region \(region) follows this one, and could not follow \(target); pair those two first"
        }
        return SwitchOverBlocker(text: text)
    }
}
