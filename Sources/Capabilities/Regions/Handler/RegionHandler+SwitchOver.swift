internal import CommandLine
internal import LMDB
internal import Logging
internal import RegionLinks
internal import Replicas
internal import Rotation
internal import Standby
internal import State

/// Operator commands for a switch-over.
extension RegionHandler {
    private static let switchOverPollInterval = Duration.milliseconds(100)
    private static let switchOverPollsPerRequest = 10
    /// Writes are not fenced while the target's lag is higher, since they would stay stopped for about that long.
    private static let fenceLagSecondsMax = 5.0

    private var store: StateStore { localCluster.store }

    /// Returns the status of the switch-over that is under way, or else the plan of a new one. A plan has a
    /// `problem` if a rotation blocks it.
    ///
    /// - Throws: ``CommandFailure`` if this region can tell that the pairing or a replica prevents a switch-over.
    func planSwitchOver(to target: String) async throws -> SwitchOverStatus {
        func failure(_ reason: String) -> CommandFailure {
            CommandFailure("cannot switch over: \(reason)")
        }
        try validateName(target)
        try await localCluster.handle.catchUp()
        guard target != store.scope.region else {
            throw failure("this is region \(target); run the command in the region that gives up its primaries")
        }
        guard let record = try store.replicas.region(target) else {
            throw failure("no region '\(target)' is paired; 'conclave region list' shows those that are")
        }
        if let switchOver = try store.standby.activeSwitchOver() {
            guard switchOver.target == target else {
                throw failure("a switch-over to \(switchOver.target) is unfinished; finish or abort that one first")
            }
            return try status(of: switchOver)
        }
        try await refreshLevel(of: record.region)
        guard try store.replicas.isUpgraded(region: target) else {
            throw failure("region \(target) has not reported a finished upgrade; 'conclave region list' shows why")
        }
        let uncopiedFunctionCount =
            try store.functions.list(toCopyTo: target, isSwitchingOver: true).count
            - store.functions.list(toCopyTo: target, isSwitchingOver: false).count
        return try store.environment.read { txn in
            let scan = try store.switchOver.scan(to: target, in: txn)
            if let blocker = try store.switchOver.pairingBlocker(to: target, in: txn) ?? scan.blocker {
                throw failure(blocker.text)
            }
            let rules = try store.standby.record(.outgoing, of: target, in: txn)
            if scan.scope.movesHome, scan.scope.secretCount + scan.scope.parameterCount == 0, rules.rules.isEmpty {
                throw failure("nothing is replicated to \(target); run: conclave region standby add \(target)")
            }
            var plan = SwitchOverStatus(
                to: target, .planned, scan.scope, try store.switchOver.rotationBlocker(target, in: txn))
            plan.uncheckedFunctions = max(0, uncopiedFunctionCount)
            return try withOtherStandbys(plan, in: txn)
        }
    }

    func beginSwitchOver(to target: String) async throws -> SwitchOverStatus {
        let plan = try await planSwitchOver(to: target)
        guard plan.state == .planned, plan.problem == nil else { return plan }
        guard try store.switchOver.hasPrimariesOrHome(toMoveTo: target) else {
            guard try store.switchOver.resourcesWithoutPrimary(limit: 1).isEmpty else {
                throw CommandFailure(
                    "cannot switch over: an earlier switch-over has left secrets or parameters without "
                        + "a primary; 'conclave status' shows the fix")
            }
            return SwitchOverStatus(to: target, .completed, SwitchOverScope())
        }
        _ = try await localCluster.requestComparison(with: target, for: .verification)
        try requireSuccess(
            try await localCluster.handle.proposeAndWait(.switchOver(.begin(target: target))), "cannot switch over")
        localCluster.logger.notice("an operator started a switch-over", metadata: ["region": "\(target)"])
        return SwitchOverStatus(try lastSwitchOver(to: target, id: nil))
    }

    func advanceSwitchOver(to target: String, id: String) async throws -> SwitchOverStatus {
        var pollCount = 0
        while true {
            try await localCluster.handle.catchUp()
            let switchOver = try lastSwitchOver(to: target, id: id)
            var status = try status(of: switchOver)
            if !switchOver.hasBegunHandover, status.waitingFor == nil, status.problem == nil {
                let step: SwitchOverCommand =
                    switchOver.phase == .quiescing ? .fence(id: switchOver.id) : .beginHandover(id: switchOver.id)
                if try await localCluster.handle.proposeAndWait(.switchOver(step)) == .done {
                    return SwitchOverStatus(try lastSwitchOver(to: target, id: id))
                }
                status.problem = try store.environment.read { txn in
                    try store.switchOver.scan(to: target, in: txn).blocker?.text
                }
            }
            pollCount += 1
            if status.state == .completed || status.problem != nil || pollCount == Self.switchOverPollsPerRequest {
                return status
            }
            try await localCluster.runtime.sleep(for: Self.switchOverPollInterval)
        }
    }

    func abortSwitchOver(to target: String, id: String?) async throws -> SwitchOverStatus {
        try validateName(target)
        try await localCluster.handle.catchUp()
        guard let switchOver = try store.standby.activeSwitchOver(), switchOver.target == target,
            id == nil || id == "\(switchOver.id)"
        else { throw CommandFailure("nothing is aborted: no switch-over to \(target) is under way") }
        guard !switchOver.hasBegunHandover else {
            throw CommandFailure(
                "it is too late to abort, since region \(target) may be taking writes; run the command "
                    + "without --abort, or if that region is lost: conclave region promote --from \(target)")
        }
        try requireSuccess(
            try await localCluster.handle.proposeAndWait(.switchOver(.abort(id: switchOver.id))), "nothing is aborted")
        localCluster.logger.notice("an operator aborted a switch-over", metadata: ["region": "\(target)"])
        return SwitchOverStatus(to: target, .aborted, SwitchOverScope())
    }

    /// Prepares a promotion. The plan is made again, since the switch-over may demote primaries until it has ended.
    func endSwitchOverAndReplan(with region: String) async throws -> PromotionPlan {
        try requireSuccess(
            try await localCluster.handle.proposeAndWait(.switchOver(.endForPromotion(from: region))),
            "nothing is taken over")
        var plan = try await uncheckedPromotionPlan(from: region)
        plan.endsSwitchOver = true
        return plan
    }

    private func lastSwitchOver(to target: String, id: String?) throws -> SwitchOver {
        guard let switchOver = try store.get(SwitchOver.key),
            switchOver.target == target, id == nil || id == "\(switchOver.id)"
        else {
            throw CommandFailure(
                "an abort, a promotion or the end of the pairing has stopped the switch-over; "
                    + "see 'conclave region list'")
        }
        return switchOver
    }

    private func status(of switchOver: SwitchOver) throws -> SwitchOverStatus {
        guard switchOver.phase != .completed else {
            return try store.environment.read { txn in try withOtherStandbys(SwitchOverStatus(switchOver), in: txn) }
        }
        let target = switchOver.target
        var blocker = try store.environment.read { txn in try store.switchOver.blocker(of: switchOver, in: txn) }
        let comparison =
            try switchOver.phase == .quiescing ? store.switchOver.comparisonBlocker(ofSwitchOverTo: target) : nil
        if blocker?.isTransient != false, comparison?.isTransient == false {
            // A difference may hold all deliveries, so waiting would not help.
            blocker = comparison
        } else if blocker == nil, switchOver.phase == .quiescing {
            let lag = try RegionLag(of: target, in: store, at: localCluster.clock())
            if lag.seconds > Self.fenceLagSecondsMax {
                blocker = .waiting(for: "region \(target) to catch up (\(lag.changeCount) changes left)")
            } else {
                blocker = comparison
            }
        } else if blocker == nil, switchOver.phase == .handover {
            let total = switchOver.scope.secretCount + switchOver.scope.parameterCount
            blocker = .waiting(
                for: "region \(target) to take over (\(switchOver.demotedCount) of \(total) handed over)")
        }
        var status = SwitchOverStatus(switchOver, blocker)
        let record = try store.replicas.region(target)
        status.mayBeRestoredCopy =
            try record?.isPaused == true || record?.remoteHistoryID == 0
            || switchOver.report?.refusalReason == .accountsNotShared
            || store.replicas.takenOverCountByRegion()[target] != nil
        return status
    }

    private func withOtherStandbys(_ status: SwitchOverStatus, in txn: borrowing ReadTransaction) throws
        -> SwitchOverStatus
    {
        var status = status
        status.otherStandbys = try store.standby.records(.outgoing, in: txn)
            .filter { $0.region != status.region && !$0.rules.isEmpty }.map(\.region)
        status.functionWarnings = (try store.get(StoredFacts.key(.remote, of: status.region))?.facts?.findings ?? [])
            .filter { RotationFindingCode(rawValue: $0.code)?.isAboutStandbyFunction == true }
            .map { "\($0.subject): \($0.text) \($0.advice)" }
        return status
    }
}
