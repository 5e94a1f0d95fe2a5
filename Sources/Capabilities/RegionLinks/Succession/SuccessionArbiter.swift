internal import Crypto
internal import Encodings
internal import Logging
internal import NIOCore
internal import Raft
internal import Replicas
internal import State

/// The cluster at the other end of a link, as of its last greeting.
struct RemoteCluster: Equatable, Sendable {
    /// Nil until a greeting is judged.
    var timeline: TimelineID?
    /// Nil for a copy, which claims nothing.
    var verdict: SuccessionVerdict?
    /// Whether the verdict only limits the cluster's rights here, and is not reported to it.
    var isVerdictWithheld = false
}

/// Judges the sender of a greeting: gathers the ``SuccessionFacts``, and carries out their steps. The rules are the same
/// whichever side has dialled.
struct SuccessionArbiter: Sendable {
    let localCluster: LocalClusterContext
    let group: any EventLoopGroup
    let region: String
    /// The sender's certificate, which the region's CA has issued.
    let certificate: Certificate
    let introduction: ClusterIntroduction

    private var store: StateStore { localCluster.store }
    private var senderID: TimelineID { introduction.timeline.id }
    private var members: RegionMembership { introduction.members }

    /// Judges the sender's claim. If that is accepted, also applies the sender's verdict on this cluster.
    func judge() async throws -> RemoteCluster {
        let verdict = try await verdict()
        if verdict == .accepted, let judgement = introduction.judgement,
            try judgement.verdict != .accepted || !store.replicas.isSuccessionAccepted(by: region)
        {
            try await propose(.recordVerdict(region: region, judgement.verdict, on: judgement.timeline))
        }
        if verdict == .refused, try isForkOfPredecessor() {
            return RemoteCluster(timeline: senderID, verdict: .superseded)
        }
        return RemoteCluster(
            timeline: senderID, verdict: verdict, isVerdictWithheld: try verdict.map(mustWithhold) ?? false)
    }

    /// Whether the sender may be a predecessor that has noticed its revert, and so claims nothing. A restored copy
    /// ignores the verdict.
    private func isForkOfPredecessor() throws -> Bool {
        guard !introduction.claimsRegion, introduction.timeline.role == .copy,
            let parent = introduction.timeline.parent?.timeline, let record = try store.replicas.region(region),
            record.localHistoryID != 0, let node = record.node(of: certificate)
        else { return false }
        return try store.replicas.succession(ofRegion: region).predecessors.contains {
            $0.timeline == parent && $0.members.activeNodeIDs.contains(node)
        }
    }

    /// Only a claim gets a verdict. Nor may a restored record fence a cluster that could have returned since the backup:
    /// the record counts once the incumbent has begun a session, which sets the history ID.
    private func mustWithhold(_ verdict: SuccessionVerdict) throws -> Bool {
        guard introduction.claimsRegion else { return true }
        guard verdict == .superseded, introduction.timeline.role == .successor,
            try store.replicas.region(region)?.localHistoryID == 0
        else { return false }
        localCluster.logger.warning(
            "a region's cluster is superseded in the restored state; if it serves that region, accept its timeline",
            metadata: ["region": "\(region)", "timeline": "\(introduction.timeline.id)"])
        return true
    }

    private func verdict() async throws -> SuccessionVerdict? {
        var isCaughtUp = false
        var search: (incumbentID: TimelineID?, isFound: Bool)?
        while true {
            guard let record = try store.replicas.region(region) else { throw RegionLinkFailure.notPaired }
            let succession = try store.replicas.succession(ofRegion: region)
            let incumbentID = succession.timeline?.id
            // A concurrent greeting may have been accepted during the search.
            if let search, search.incumbentID != incumbentID { return try acceptance() }
            let facts = SuccessionFacts(
                node: record.isCurrentNode(certificate)
                    ? .current : mayBeOfAnotherCluster(record, succession) ? .ofAnotherCluster : .removed,
                sender: sender(record, succession),
                claimsRegion: introduction.claimsRegion,
                isApproved: succession.isApproved(senderID, at: localCluster.clock()),
                canJudge: try localCluster.claimsRegion(towards: record),
                isCaughtUp: isCaughtUp, doesIncumbentAnswer: search?.isFound)
            if facts.isNodeTrusted, facts.sender == .incumbent { try await updateSteppedDown(succession) }
            switch facts.nextStep {
            case .closeLink: throw RegionLinkFailure.wrongCluster
            case .answer(let verdict):
                if verdict == .refused, facts.isNodeTrusted {
                    localCluster.logger.warning(
                        "refused a successor of a region that still answers",
                        metadata: ["region": "\(region)", "timeline": "\(senderID)"])
                }
                return verdict
            case .catchUp:
                try await localCluster.handle.catchUp()
                isCaughtUp = true
            case .lookForIncumbent:
                let probe = IncumbentProbe(localCluster: localCluster, record: record, group: group)
                search = (incumbentID, try await probe.isAnswered(by: incumbentID, otherThan: senderID))
            case .recordTimeline:
                try await propose(.recordTimeline(region: region, introduction.timeline))
                return try acceptance()
            case .acceptSuccessor:
                try await propose(
                    .acceptSuccessor(
                        region: region, introduction.timeline, replacing: incumbentID, members: members,
                        endpoints: successorEndpoints(record)))
                return try acceptance()
            }
        }
    }

    private func sender(_ record: RegionRecord, _ succession: RegionSuccession) -> SuccessionFacts.Sender {
        if senderID == succession.timeline?.id { return .incumbent }
        if succession.timeline == nil, record.isCurrentNode(certificate), isKnownCluster(record) { return .firstReport }
        return succession.supersedes(senderID) ? .predecessor : .candidate
    }

    /// Stores whether a third region has made the incumbent a copy again.
    private func updateSteppedDown(_ succession: RegionSuccession) async throws {
        let timeline = introduction.timeline
        let hasSteppedDown = timeline.role == .copy && timeline.rejectedBy != nil
        guard hasSteppedDown != succession.hasSteppedDown else { return }
        try await propose(.setSteppedDown(region: region, hasSteppedDown))
    }

    /// Whether a sender that is no member of the incumbent is a predecessor's node, or may be of a copy that is older
    /// than the incumbent's last removal of a node. Otherwise it is a removed node.
    private func mayBeOfAnotherCluster(_ record: RegionRecord, _ succession: RegionSuccession) -> Bool {
        guard let node = record.node(of: certificate) else { return false }
        guard let nodes = succession.predecessors.last(where: { $0.timeline == senderID })?.members.activeNodeIDs else {
            return succession.timeline.map { $0.id != senderID } ?? false
        }
        // Pairing again empties a membership, and then every node counts.
        return nodes.isEmpty || nodes.contains(node)
    }

    /// Whether the sender is the cluster that was paired, or that greeted before it had a timeline. A restore or a
    /// recovery in between would have removed nodes.
    private func isKnownCluster(_ record: RegionRecord) -> Bool {
        introduction.timeline.role == .original || record.members.activeNodeIDs.isEmpty
            || record.members.lastRemovalAt == members.lastRemovalAt
    }

    /// Keeps the old addresses too, until a greeting over a new one replaces them.
    private func successorEndpoints(_ record: RegionRecord) -> [NodeAddress] {
        guard !record.region.endpoints.isEmpty else { return [] }
        let reported = introduction.endpoints.merged(with: record.configuredEndpoints.remote)
        return record.region.endpoints.merged(with: reported)
    }

    /// - Throws: If a third cluster was accepted meanwhile. The sender's next greeting is judged against that one.
    private func acceptance() throws -> SuccessionVerdict {
        guard try store.replicas.timeline(ofRegion: region)?.id == senderID else { throw RegionRefusal.unavailable }
        return .accepted
    }

    private func propose(_ command: SuccessionCommand) async throws {
        let outcome = try await localCluster.handle.proposeAndWait(Command(command))
        if outcome != .failed(.expired) { try outcome.throwIfRefused() }
    }
}
