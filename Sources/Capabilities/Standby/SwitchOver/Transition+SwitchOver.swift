internal import ByteCodec
internal import LMDB
internal import Replicas
internal import Requests
internal import Rotation
internal import Secrets
internal import State

/// Applies the steps of a ``SwitchOver``.
extension Transition {
    mutating func execute(_ command: SwitchOverCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .begin(let target): try beginSwitchOver(to: target, in: &txn)
        case .storeReport(let id, let phase, let report):
            var switchOver = try requireSwitchOver(id, in: phase, txn)
            guard !switchOver.hasBegunHandover else { throw SwitchOverFailure.stepRefused.asFailure }
            switchOver.report = report
            try put(switchOver, in: &txn)
        case .fence(let id):
            var switchOver = try requireSwitchOver(id, in: .quiescing, txn)
            switchOver.scope = try scanUnlessBlocked(switchOver, in: txn).scope
            switchOver.phase = .fenced
            switchOver.report = nil
            try put(switchOver, in: &txn)
        case .beginHandover(let id): try beginHandover(try requireSwitchOver(id, in: .fenced, txn), in: &txn)
        case .demote(let id, let resources):
            var switchOver = try requireSwitchOver(id, in: .handover, txn)
            guard try store.replicas.region(switchOver.target, in: txn)?.remoteHistoryID == switchOver.report?.historyID
            else {
                throw SwitchOverFailure.stepRefused.asFailure
            }
            for resource in resources where try demote(resource, for: switchOver, in: &txn) {
                switchOver.demotedCount += 1
            }
            try put(switchOver, in: &txn)
        case .complete(let id, let refusedCount):
            var switchOver = try requireSwitchOver(id, in: .handover, txn)
            switchOver.phase = .completed
            switchOver.refusedCount = refusedCount
            try put(switchOver, in: &txn)
        case .abort(let id):
            guard let switchOver = try store.standby.activeSwitchOver(in: txn), switchOver.id == id,
                !switchOver.hasBegunHandover
            else { throw SwitchOverFailure.stepRefused.asFailure }
            try delete(SwitchOver.key, in: &txn)
        case .setIncoming(let isActive, let source, let session):
            try requireCurrentSession(session: session, of: source, in: txn)
            let key = IncomingSwitchOver.key(of: source)
            try delete(key, in: &txn)
            guard isActive else { break }
            try put(IncomingSwitchOver(source: source, startedAt: mutation.at), at: key, in: &txn)
        case .takeOver(let source, let session, let handover):
            try requireCurrentSession(session: session, of: source, in: txn)
            return .deliveries(try takeOver(handover, from: source, in: &txn))
        case .endForPromotion(let region): try endSwitchOvers(with: region, in: &txn)
        }
        return .done
    }

    // MARK: The source

    private mutating func beginSwitchOver(to target: String, in txn: inout WriteTransaction) throws {
        _ = try requireRegion(target, in: txn)
        if let other = try store.standby.activeSwitchOver(in: txn) {
            throw SwitchOverFailure.inProgress(target: other.target).asFailure
        }
        guard try store.switchOver.pairingBlocker(to: target, in: txn) == nil else {
            throw SwitchOverFailure.stepRefused.asFailure
        }
        let scope = try store.switchOver.scan(to: target, in: txn).scope
        try put(SwitchOver(target: target, id: mutation.id.low, startedAt: mutation.at, scope: scope), in: &txn)
    }

    private mutating func beginHandover(_ fenced: SwitchOver, in txn: inout WriteTransaction) throws {
        let scan = try scanUnlessBlocked(fenced, in: txn)
        let highestEpoch = max(scan.highestEpoch, fenced.report?.highestEpoch ?? 0)
        // The target takes over only what has a lower epoch.
        guard highestEpoch < .max else { throw SwitchOverFailure.stepRefused.asFailure }
        var switchOver = fenced
        switchOver.phase = .handover
        switchOver.scope = scan.scope
        switchOver.epoch = highestEpoch + 1
        try put(switchOver, in: &txn)
        try handOverStandbyRules(to: switchOver.target, where: { _ in true }, in: &txn)
        if scan.scope.movesHome {
            try handOverAccounts(to: switchOver.target, promotionEpoch: switchOver.epoch, in: &txn)
        }
    }

    /// - Returns: Whether the resource has become a replica. It keeps all its versions.
    private mutating func demote(_ resource: LocalResource, for switchOver: SwitchOver, in txn: inout WriteTransaction)
        throws -> Bool
    {
        let target = switchOver.target
        guard let replication = try store.replicas.replication(of: resource.number, in: txn),
            let replica = try store.standby.movingReplica(of: resource.number, replication, to: target, in: txn),
            try store.switchOver.isUpToDate(replica, of: resource.number, in: txn)
        else { return false }
        let otherReplicas = replication.replicas.filter { $0.region != target }
        let origin = SecretReplication.Origin(
            region: target, requestIndex: SecretReplication.Origin.demotedRequestIndex,
            promotionEpoch: switchOver.epoch,
            otherReplicas: otherReplicas.map { ReplicaRequest.Target($0) },
            retainedUpToValueNumber: lastValueNumber, isRuleReplica: replica.isRuleReplica)
        let rotation = try store.rotations.rotation(of: resource.number, in: txn)?.replicatedRotation
        try movePrimary(resource, to: .replica(origin), in: &txn)
        // Keeps the rotation settings as any replica does, so that a promotion here finds them.
        if let rotation, let key = resource.id.secret?.key, let record = try find(key, in: txn) {
            try setRotation(rotation, ofReplica: record, in: &txn)
        }
        for replica in replication.replicas {
            try delete(DeliveryRow.key(to: replica.region, resource: resource.number), in: &txn)
        }
        return true
    }

    private func requireSwitchOver(_ id: UInt64, in phase: SwitchOver.Phase, _ txn: borrowing WriteTransaction) throws
        -> SwitchOver
    {
        guard let switchOver = try store.standby.activeSwitchOver(in: txn), switchOver.id == id,
            switchOver.phase == phase
        else { throw SwitchOverFailure.stepRefused.asFailure }
        return switchOver
    }

    private func scanUnlessBlocked(_ switchOver: SwitchOver, in txn: borrowing WriteTransaction) throws
        -> SwitchOverScanResult
    {
        guard try store.switchOver.blocker(of: switchOver, in: txn) == nil,
            case let scan = try store.switchOver.scan(to: switchOver.target, in: txn), scan.blocker == nil
        else { throw SwitchOverFailure.stepRefused.asFailure }
        return scan
    }

    // MARK: The target

    /// Every step compares epochs, so a handover that is repeated, even after a later switch-over, changes nothing.
    private mutating func takeOver(_ handover: Handover, from source: String, in txn: inout WriteTransaction) throws
        -> [DeliveryResult]
    {
        var record = try requireRegion(source, in: txn)
        guard record.localHistoryID == handover.historyID else { throw RegionFailure.sessionEnded.asFailure }
        if handover.movesHome, try store.sharedAccounts.home(in: txn)?.promotionEpoch ?? .max < handover.epoch {
            try takeOverAccounts(from: source, promotionEpoch: handover.epoch, in: &txn)
        }
        let isFirstBatch = record.lastPromotion?.epoch ?? 0 < handover.epoch
        if isFirstBatch {
            record.lastPromotion = Promotion(epoch: handover.epoch, at: mutation.at)
            try save(record, in: &txn)
            try removeStandbyRules(removedBy: source, in: &txn)
            try adoptStandbyRules(of: source, in: &txn)
        }
        return try handover.resources.map { id in
            // An item that was taken over and deleted may have returned from a detached primary, with epoch 0.
            if !isFirstBatch, try wasRemoved(id, sinceEpoch: handover.epoch, in: txn) { return .detached }
            return try takeOver(id, from: source, epoch: handover.epoch, in: &txn)
        }
    }

    private mutating func takeOver(
        _ id: ReplicatedResource, from source: String, epoch: UInt32, in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        guard let resource = try localResource(id, in: txn),
            let replication = try store.replicas.replication(of: resource.number, in: txn)
        else { return .detached }
        guard case .replica(let origin) = replication, origin.region == source, origin.promotionEpoch < epoch,
            origin.requestIndex != 0
        else { return replication.replicas.contains { $0.region == source } ? .done : .detached }
        let wasRotating = try store.rotations.rotation(of: resource.number, in: txn)?.settings?.isEnabled == true
        try promote(resource, takingOver: true, in: &txn)
        if wasRotating, let key = id.secret?.key, let record = try find(key, in: txn), record.deletion == nil {
            try resumeSwitchedRotation(of: record, in: &txn)
        }
        auditEvent(.replicaTakenOver, on: id, region: source, error: nil)
        // Marks the source's values as delivered, since a partial redelivery would drop their labels.
        if id.kind == .secret,
            case .primary(var replicas, let formerPrimary)? = try store.replicas.replication(
                of: resource.number, in: txn),
            let sourceIndex = replicas.firstIndex(where: { $0.region == source })
        {
            replicas[sourceIndex].deliveredUpToValueNumber = lastValueNumber
            try save(.primary(replicas, former: formerPrimary), of: resource, in: &txn)
        }
        return .done
    }

    private mutating func localResource(_ id: ReplicatedResource, in txn: borrowing WriteTransaction) throws
        -> LocalResource?
    {
        let resource: LocalResource?
        switch id {
        case .secret(let key, _): resource = try find(key, in: txn)?.localResource
        case .parameter(let parameter, _): resource = try replicatedParameter(parameter, in: txn)?.resource
        }
        return resource?.id == id ? resource : nil
    }
}
