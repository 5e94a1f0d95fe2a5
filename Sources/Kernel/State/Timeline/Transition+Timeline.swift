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

    /// Makes the cluster a copy or superseded, since `region` accepts another one, and begins the ``RestorePause``.
    package mutating func stepDown(isSuperseded: Bool, rejectedBy region: String, in txn: inout WriteTransaction) throws
    {
        var timeline = try store.timeline(in: txn)
        timeline.role = isSuperseded ? .superseded : .copy
        timeline.rejectedBy = region
        try put(TimelineRow(timeline), in: &txn)
        try put(RestorePause(), in: &txn)
        recordSystemEvent(isSuperseded ? KernelAuditAction.clusterSuperseded : .successionRefused, ["region": region])
    }

    /// Refuses changes to the resources and permissions of a superseded cluster, since its successor would never see
    /// them.
    func checkNotSuperseded(in txn: borrowing WriteTransaction) throws {
        // Tests the pause first, which costs an active cluster one lookup and no decryption.
        guard mutation.level >= .v0_11, try store.areRotationsPaused(in: txn),
            try store.timeline(in: txn).role == .superseded, changesClientData
        else { return }
        throw StoreFailure.refusal(TimelineFailure())
    }

    /// False for the cluster's own upkeep, and for the dates that reads record.
    private var changesClientData: Bool {
        let command = mutation.command.value
        if command is RekeyCommand { return false }
        if case .changeIdentities(let change)? = command as? AccountCommand {
            return change.rows.contains { ChangeIdentities.isShared($0.key) }
        }
        let effects = command.effects(in: store.schema)
        return effects.commit != .accessDates
            && (effects.resource != nil || !effects.otherResources.isEmpty || effects.permissions != .unchanged)
    }
}
