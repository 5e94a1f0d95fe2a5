internal import Crypto
internal import Encodings
internal import Logging
internal import NIOCore
internal import Raft
internal import Replicas
internal import State

/// The cluster at the other end of a link, as of its last greeting.
struct RemoteCluster: Equatable, Sendable {
    /// Nil below `FeatureLevel.v0_11`.
    var timeline: TimelineID?
    /// Nil for a copy, which claims nothing.
    var verdict: SuccessionVerdict?
    /// Whether the verdict only limits the cluster's rights here, and is not reported to it.
    var isVerdictWithheld = false
}

/// Decides whether the sender of a greeting is the cluster that serves a paired region. The rules are the same
/// whichever side has dialled. The *incumbent* is the cluster that is accepted so far.
struct SuccessionArbiter: Sendable {
    /// Allows the incumbent an election. Both timeouts are shorter than that of the greeting which waits for them.
    private static let probeTimeout = Duration.seconds(4)
    /// Longer than the incumbent waits before it dials again.
    private static let challengeTimeout = Duration.seconds(6)

    let localCluster: LocalClusterContext
    let group: any EventLoopGroup
    let region: String
    /// The sender's certificate, which the region's CA has issued.
    let certificate: Certificate
    let introduction: ClusterIntroduction?
    /// The greeting's own membership, which is empty if the sender has paused this region.
    let reportedMembers: RegionMembership

    private var store: StateStore { localCluster.store }
    private var senderID: TimelineID? { introduction?.timeline.id }
    private var members: RegionMembership { introduction?.members ?? reportedMembers }

    /// Judges the sender's claim. If that is accepted, also applies the sender's verdict on this cluster.
    func judge() async throws -> RemoteCluster {
        let verdict = try await verdict(isCaughtUp: false)
        if verdict == .accepted, let judgement = introduction?.judgement, try store.level() >= .v0_11,
            try judgement.verdict != .accepted || !store.replicas.isSuccessionAccepted(by: region)
        {
            try await propose(.recordVerdict(region: region, judgement.verdict, on: judgement.timeline))
        }
        return RemoteCluster(
            timeline: senderID, verdict: verdict, isVerdictWithheld: try verdict.map(mustWithhold) ?? false)
    }

    /// Only a claim gets a verdict. Nor may a restored record fence a cluster that could have returned since the backup:
    /// the record counts once the incumbent has begun a session, which sets the history ID.
    private func mustWithhold(_ verdict: SuccessionVerdict) throws -> Bool {
        guard let introduction, introduction.claimsRegion else { return true }
        guard verdict == .superseded, introduction.timeline.role == .successor,
            try store.replicas.region(region)?.localHistoryID == 0
        else { return false }
        localCluster.logger.warning(
            "a region's cluster is superseded in the restored state; if it serves that region, accept its timeline",
            metadata: ["region": "\(region)", "timeline": "\(introduction.timeline.id)"])
        return true
    }

    private func verdict(isCaughtUp: Bool) async throws -> SuccessionVerdict? {
        guard let record = try store.replicas.region(region) else { throw RegionLinkFailure.notPaired }
        let succession = try store.replicas.succession(ofRegion: region)
        let incumbentID = succession.timeline?.id
        let isApproved = succession.isApproved(senderID ?? .founding, at: localCluster.clock())
        let isSuperseded = senderID.map(succession.supersedes) == true
        if !record.isCurrentNode(certificate) {
            guard mayBeOfAnotherCluster(record, succession) else { throw RegionLinkFailure.wrongCluster }
            // The node may be stolen, so it gets not even a comparison without an approval.
            guard isApproved else { return isSuperseded ? .superseded : .refused }
        }
        if let timeline = introduction?.timeline, timeline.id == incumbentID,
            succession.hasSteppedDown != (timeline.role == .copy && timeline.rejectedBy != nil)
        {
            try await propose(.setSteppedDown(region: region, !succession.hasSteppedDown))
        }
        // Levels never fall, so a sender without a timeline is not an incumbent that had one.
        guard introduction?.claimsRegion ?? (incumbentID == nil || !members.activeNodeIDs.isEmpty) else { return nil }
        guard senderID != incumbentID, try store.level() >= .v0_11, try localCluster.claimsRegion(towards: record)
        else { return .accepted }
        guard isCaughtUp else {
            try await localCluster.handle.catchUp()
            return try await verdict(isCaughtUp: true)
        }
        if !isApproved, incumbentID == nil, let timeline = introduction?.timeline, isKnownCluster(record) {
            try await propose(.recordTimeline(region: region, timeline))
            return try acceptance()
        }
        if !isApproved {
            if isSuperseded { return .superseded }
            // A restore would have removed nodes. Below `FeatureLevel.v0_11`, no ``RollbackGuard`` holds the sender.
            if introduction == nil, members.lastRemovalAt <= record.members.lastRemovalAt {
                localCluster.logger.warning(
                    "refused a region whose state is from before its upgrade; finish the upgrade there",
                    metadata: ["region": "\(region)"])
                return .refused
            }
            if try await doesIncumbentAnswer(record, timeline: incumbentID) {
                // A concurrent greeting of the same sender may have been accepted meanwhile.
                return try store.replicas.timeline(ofRegion: region)?.id == incumbentID ? refusal() : acceptance()
            }
        }
        try await propose(
            .acceptSuccessor(
                region: region, introduction?.timeline, replacing: incumbentID, members: members,
                endpoints: successorEndpoints(record)))
        return try acceptance()
    }

    /// Whether a sender that is no member of the incumbent is a predecessor's node, or may be of a copy that is older
    /// than the incumbent's last removal of a node. Otherwise it is a removed node.
    private func mayBeOfAnotherCluster(_ record: RegionRecord, _ succession: RegionSuccession) -> Bool {
        guard let senderID, let node = record.node(of: certificate) else { return false }
        guard let nodes = succession.predecessors.last(where: { $0.timeline == senderID })?.members.activeNodeIDs else {
            return succession.timeline.map { $0.id != senderID } ?? false
        }
        // Pairing again empties a membership, and then every node counts.
        return nodes.isEmpty || nodes.contains(node)
    }

    /// Whether the sender is the cluster that was paired, or that greeted before it had a timeline. A restore or a
    /// recovery in between would have removed nodes.
    private func isKnownCluster(_ record: RegionRecord) -> Bool {
        introduction?.timeline.role == .original || record.members.activeNodeIDs.isEmpty
            || record.members.lastRemovalAt == members.lastRemovalAt
    }

    /// Keeps the old addresses too, until a greeting over a new one replaces them.
    private func successorEndpoints(_ record: RegionRecord) -> [NodeAddress] {
        guard !record.region.endpoints.isEmpty else { return [] }
        let reported = (introduction?.endpoints ?? []).merged(with: record.configuredEndpoints.remote)
        return record.region.endpoints.merged(with: reported)
    }

    /// - Throws: If a third cluster was accepted meanwhile. The sender's next greeting is judged against that one.
    private func acceptance() throws -> SuccessionVerdict {
        guard try store.replicas.timeline(ofRegion: region)?.id == senderID else { throw RegionRefusal.unavailable }
        return .accepted
    }

    private func refusal() -> SuccessionVerdict {
        localCluster.logger.warning(
            "refused a successor of a region that still answers",
            metadata: ["region": "\(region)", "timeline": "\(senderID ?? .founding)"])
        return .refused
    }

    private func propose(_ command: SuccessionCommand) async throws {
        let outcome = try await localCluster.handle.proposeAndWait(Command(command))
        if outcome != .failed(.expired) { try outcome.throwIfRefused() }
    }

    // MARK: Looking for the incumbent

    private func doesIncumbentAnswer(_ record: RegionRecord, timeline incumbentID: TimelineID?) async throws -> Bool {
        guard !record.region.endpoints.isEmpty else { return try await isChallengeAnswered() }
        let credential = try await localCluster.credential()
        var probe = try localCluster.introduction(to: record)
        probe?.claimsRegion = false
        probe?.isProbe = true
        let request = GreetingRequest(members: RegionMembership(), level: try store.level(), introduction: probe)
        let runtime = localCluster.runtime
        // A probe returns whether it has found the incumbent, and the timer returns nil.
        let isFound = await withTaskGroup(of: Bool?.self) { tasks in
            defer { tasks.cancelAll() }
            for endpoint in record.region.endpoints {
                tasks.addTask {
                    // Error ignored: a node that cannot be reached does not answer, which is the result.
                    guard let link = try? await runtime.connect(to: endpoint, of: record, as: credential, on: group),
                        let response = try? await link.greet(with: request)
                    else { return false }
                    guard let other = response.introduction else { return incumbentID == nil }
                    let id = other.timeline.id
                    return other.claimsRegion && id != senderID && id == incumbentID ?? id
                }
            }
            tasks.addTask {
                try? await runtime.sleep(for: Self.probeTimeout)
                return nil
            }
            for _ in record.region.endpoints {
                guard case let isIncumbent?? = await tasks.next() else { break }
                if isIncumbent { return true }
            }
            return false
        }
        // Cancelled probes fail, which must not count as silence.
        try Task.checkCancellation()
        return isFound
    }

    /// Waits for a request from an incumbent that cannot be dialled. Its link may end at any node, so the challenge
    /// goes through the log.
    private func isChallengeAnswered() async throws -> Bool {
        let startIndex = try store.committedIndex()
        func isAnswered() throws -> Bool {
            try store.replicas.succession(ofRegion: region).lastAnswerIndex > startIndex
        }
        try await propose(.setChallenged(region: region, true))
        let deadline = localCluster.runtime.now + Self.challengeTimeout
        while localCluster.runtime.now < deadline, try !isAnswered() {
            try await localCluster.runtime.sleep(for: Outbox.pollInterval)
        }
        try await localCluster.handle.catchUp()
        return try isAnswered()
    }
}
