package import LMDB
internal import Requests

/// Changes and enforces the role of the ``ClusterTimeline``. Since ``FeatureLevel/v0_11``.
extension Transition {
    /// The low half of a proposal's ID is random.
    private var newTimelineID: TimelineID { TimelineID(rawValue: mutation.id.low) }

    mutating func declareSuccession(in txn: inout WriteTransaction) throws {
        var timeline = try store.timeline(in: txn)
        guard !timeline.isActive else { return }
        // A release without timelines restored this copy, and did not record the fork.
        if timeline.role == .copy, timeline.id == .founding { timeline = timeline.forked(as: newTimelineID, at: 0) }
        timeline.role = .successor
        timeline.rejectedBy = nil
        try put(TimelineRow(timeline), in: &txn)
        recordSystemEvent(KernelAuditAction.successionDeclared, ["timeline": "\(timeline.id)"])
    }

    mutating func forkAfterRecovery(at commitIndex: UInt64, in txn: inout WriteTransaction) throws {
        var timeline = try store.timeline(in: txn).forked(as: newTimelineID, at: commitIndex)
        if timeline.role == .original { timeline.role = .successor }
        try put(TimelineRow(timeline), in: &txn)
    }

    mutating func recordRevert(
        _ evidence: RevertRecord.Evidence, sharedIndex: UInt64, evenInCopy: Bool = false, in txn: inout WriteTransaction
    ) throws {
        var timeline = try store.timeline(in: txn)
        let stored = try store.revert(in: txn)
        guard timeline.isActive || stored != nil || evenInCopy else { return }
        var record = stored ?? RevertRecord(detectedAt: mutation.at)
        switch evidence {
        case .backup(let backup): record.backup = backup
        case .region(let name, let isContested): (record.region, record.isContested) = (name, isContested)
        }
        record.isAccepted = false
        try put(record, in: &txn)
        guard timeline.isActive else { return }
        timeline = timeline.forked(as: newTimelineID, at: min(sharedIndex, index - 1))
        timeline.role = .copy
        try put(TimelineRow(timeline), in: &txn)
        try put(RestorePause(), in: &txn)
        recordSystemEvent(KernelAuditAction.clusterReverted, ["timeline": "\(timeline.id)"])
        try notifyObservers(.reverted, in: &txn)
    }

    mutating func acceptRevert(backup: RevertRecord.NewerBackup?, in txn: inout WriteTransaction) throws {
        guard var record = try store.revert(in: txn) else { return }
        guard record.backup == backup else { throw StoreFailure.expired }
        record.isAccepted = true
        try put(record, in: &txn)
    }

    /// Makes the cluster a copy or superseded, since `region` accepts another one, and begins the ``RestorePause``.
    package mutating func stepDown(isSuperseded: Bool, rejectedBy region: String, in txn: inout WriteTransaction) throws
    {
        var timeline = try store.timeline(in: txn)
        timeline.role = isSuperseded ? .superseded : .copy
        timeline.rejectedBy = region
        try put(TimelineRow(timeline), in: &txn)
        try put(RestorePause(), in: &txn)
        store.servingCache.invalidate(at: index)
        recordSystemEvent(isSuperseded ? KernelAuditAction.clusterSuperseded : .successionRefused, ["region": region])
    }

    /// Makes the cluster superseded, since a recovered one has taken its place, and begins the ``RestorePause``.
    mutating func stepDownAfterRecovery(in txn: inout WriteTransaction) throws {
        var timeline = try store.timeline(in: txn)
        guard timeline.role != .superseded else { return }
        timeline.role = .superseded
        try put(TimelineRow(timeline), in: &txn)
        try put(RestorePause(), in: &txn)
        store.servingCache.invalidate(at: index)
        recordSystemEvent(KernelAuditAction.clusterSuperseded, ["timeline": "\(timeline.id)"])
        try notifyObservers(.superseded, in: &txn)
    }

    /// Refuses changes to the resources and permissions of a superseded cluster, since its successor would never see
    /// them.
    func checkNotSuperseded(in txn: borrowing WriteTransaction) throws {
        // Tests the pause first, which costs an active cluster one lookup and no decryption.
        guard mutation.level >= .v0_11, try store.hasRestorePause(in: txn),
            try !store.workPermissions(in: txn).write.isAllowed, mutation.changesClientData(in: store.schema)
        else { return }
        throw StoreFailure.refusal(TimelineFailure())
    }
}

extension Mutation {
    /// Returns what `apply` would answer in a superseded cluster, if this node is fenced and must refuse the mutation.
    package func refusalIfFenced(in store: StateStore) -> Outcome? {
        store.servingCache.isFenced && changesClientData(in: store.schema) ? .failed(.refusal(TimelineFailure())) : nil
    }

    /// Whether a client or an operator would miss the change if it were lost.
    package func isWorthRescuing(in schema: Schema) -> Bool {
        changesClientData(in: schema) || command.value is RekeyCommand
            || command.lowDiskExemption.map { $0 != .pairedLink } == true
            || origin?.callRecord != nil && command.value.effects(in: schema).commit != .accessDates
    }

    /// False for the cluster's own upkeep, and for the dates that reads record.
    fileprivate func changesClientData(in schema: Schema) -> Bool {
        let command = command.value
        if command is RekeyCommand { return false }
        if case .changeIdentities(let change)? = command as? AccountCommand {
            return change.rows.contains { ChangeIdentities.isShared($0.key) }
        }
        let effects = command.effects(in: schema)
        return effects.commit != .accessDates
            && (effects.resource != nil || !effects.otherResources.isEmpty || effects.permissions != .unchanged)
    }
}
