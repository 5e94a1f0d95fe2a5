internal import ByteCodec
internal import Encodings
internal import LMDB
internal import State

extension Transition {
    mutating func execute(_ command: SuccessionCommand, in txn: inout WriteTransaction) throws {
        let region = command.region
        var record = try requireRegion(region, in: txn)
        var succession = try store.replicas.succession(ofRegion: region, in: txn)
        switch command {
        case .recordTimeline(_, let timeline):
            guard succession.timeline == nil else { throw StoreFailure.expired }
            succession.accept(timeline)
            // Gives a position to the replicas that were last delivered before both regions had timelines.
            // After a restore, the resume needs the queue as the backup had it, and the first session queues all.
            if !record.isPaused || record.remoteHistoryID != 0 { try enqueueAllReplicas(in: region, &txn) }
        case .acceptSuccessor(_, let timeline, let replacedID, let members, let endpoints):
            guard succession.timeline?.id == replacedID else { throw StoreFailure.expired }
            succession.predecessors.append(
                .init(timeline: replacedID ?? .founding, members: record.members, endpoints: record.region.endpoints))
            succession.accept(timeline)
            record.members = members
            record.region.endpoints = endpoints
            record.session = 0
            try save(record, in: &txn)
            recordSystemEvent(
                ReplicasAuditAction.successorAccepted, ["region": region, "timeline": "\(timeline?.id ?? .founding)"])
        case .approve(_, let id):
            let expiresAt = mutation.at.adding(days: RegionSuccession.Approval.validDays)
            succession.approval = id == succession.timeline?.id ? nil : .init(timeline: id, expiresAt: expiresAt)
        case .setChallenged(_, let isChallenged):
            succession.isChallenged = isChallenged
            if !isChallenged { succession.lastAnswerIndex = index }
        case .setSteppedDown(_, let hasSteppedDown): succession.hasSteppedDown = hasSteppedDown
        case .recordVerdict(_, .approved, let id):
            guard try store.timeline(in: txn).id == id else { return }
            succession.hasApprovedReturn = true
        case .recordVerdict(_, let verdict, let id):
            let timeline = try store.timeline(in: txn)
            let fencesRevert = try verdict == .superseded && timeline.role == .copy && store.revert(in: txn) != nil
            guard timeline.id == id, timeline.claimsRegion(towards: record) || fencesRevert else { return }
            guard verdict == .accepted else { return try stepDown(after: verdict, of: region, in: &txn) }
            succession.acceptedLocalTimeline = id
        }
        try put(succession, at: RegionSuccession.key(of: region), in: &txn)
    }

    /// Leaves the cluster as a restore does, so that it changes nothing elsewhere until its operator resumes it.
    private mutating func stepDown(after verdict: SuccessionVerdict, of region: String, in txn: inout WriteTransaction)
        throws
    {
        try stepDown(isSuperseded: verdict == .superseded, rejectedBy: region, in: &txn)
        try leaveRegions(in: &txn)
    }

    /// Pauses every region, and forgets that it has accepted this cluster.
    mutating func leaveRegions(in txn: inout WriteTransaction) throws {
        try resetRegionHistories(isRestored: true, in: &txn)
        for name in try store.replicas.regions(in: txn).map(\.region.name) {
            var succession = try store.replicas.succession(ofRegion: name, in: txn)
            succession.acceptedLocalTimeline = nil
            succession.hasApprovedReturn = false
            try put(succession, at: RegionSuccession.key(of: name), in: &txn)
        }
    }
}

extension RegionSuccession {
    fileprivate mutating func accept(_ newTimeline: ClusterTimeline?) {
        timeline = newTimeline
        predecessors = predecessors.filter { $0.timeline != newTimeline?.id }.suffix(Self.predecessorsMax)
        approval = nil
        hasSteppedDown = false
        isChallenged = false
    }
}
