internal import Replicas

/// All that decides whether a greeting's sender serves its region (regions.md R13, R15). The *incumbent* is the cluster
/// that is accepted so far. ``SuccessionArbiter`` gathers the facts, and carries out ``nextStep``.
struct SuccessionFacts: Equatable, Sendable {
    /// The node that the sender's certificate names.
    enum Node: CaseIterable, Sendable {
        case current
        /// A predecessor's node, or one of a copy that is older than the incumbent's last removal of a node.
        case ofAnotherCluster
        case removed
    }

    /// How the sender's timeline relates to the stored one.
    enum Sender: CaseIterable, Sendable {
        case incumbent
        /// The paired cluster, which reports a timeline for the first time.
        case firstReport
        /// A cluster that the incumbent has replaced.
        case predecessor
        case candidate
    }

    enum Step: Equatable, Sendable {
        case closeLink
        /// Nil for a sender that claims nothing.
        case answer(SuccessionVerdict?)
        /// These two establish a fact, after which the decision is repeated.
        case catchUp, lookForIncumbent
        /// These two store the sender as the incumbent.
        case recordTimeline, acceptSuccessor
    }

    var node: Node
    var sender: Sender
    var claimsRegion: Bool
    /// See `RegionSuccession.isApproved(_:at:)`.
    var isApproved: Bool
    /// False in a copy, whose record is as old as its backup.
    var canJudge: Bool
    var isCaughtUp: Bool
    /// Nil until it has been looked for.
    var doesIncumbentAnswer: Bool?

    /// A node that is no member may be stolen, so it gets not even a comparison without an approval.
    var isNodeTrusted: Bool { node == .current || node == .ofAnotherCluster && isApproved }

    var nextStep: Step {
        if node == .removed { return .closeLink }
        guard isNodeTrusted else { return .answer(sender == .predecessor ? .superseded : .refused) }
        guard claimsRegion else { return .answer(nil) }
        guard canJudge else { return .answer(.accepted) }
        return switch sender {
        case .incumbent: .answer(.accepted)
        case _ where !isCaughtUp: .catchUp
        case _ where isApproved: .acceptSuccessor
        case .firstReport: .recordTimeline
        case .predecessor: .answer(.superseded)
        case .candidate: doesIncumbentAnswer.map { $0 ? .answer(.refused) : .acceptSuccessor } ?? .lookForIncumbent
        }
    }
}
