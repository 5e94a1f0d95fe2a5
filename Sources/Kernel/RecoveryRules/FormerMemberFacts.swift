/// How a node that `cluster recover` gave up stands, as it reports to the recovered cluster. The raw values are stored
/// and sent.
package enum FormerMemberCondition: UInt8, CaseIterable, Sendable {
    /// It has no majority, and may have changes of clients that the survivor lacked.
    case alone = 1
    /// It belongs to a majority that refuses clients.
    case superseded = 2
    /// It belongs to a majority that serves clients.
    case serving = 3
    /// It does not say, since it runs an earlier release or is being repaired.
    case unknown = 4
}

/// All that decides what a node does once a peer has told it that it is no member any more (regions.md R34).
package struct FormerMemberFacts: Equatable, Sendable {
    /// What the peer has said.
    package enum Notice: CaseIterable, Sendable {
        /// This node was removed. A peer that keeps no record of its recovery says the same.
        case removed
        /// A recovery gave this node up, and the recovered cluster takes its place.
        case givenUp
        /// A recovery gave this node up, but the recovered cluster is superseded, or a region has refused it.
        case givenUpByInactiveCluster
    }

    /// How far this node's cluster has followed the notice.
    package enum Progress: CaseIterable, Sendable {
        case none
        case steppedDown
        /// The operator has resumed this cluster since, which declares the recovery a mistake.
        case overruled
    }

    package enum Quorum: CaseIterable, Sendable {
        case none
        /// A majority of the voters is linked, but has no leader yet.
        case linked
        /// A read has passed the barrier since the notice, and the state still has this node as a member.
        case proven
    }

    package enum Step: Equatable, Sendable {
        /// Go on as a member of this node's own cluster.
        case carryOn
        /// Keep running and keep the data, but refuse clients.
        case wait
        /// Refuse clients, and make the cluster a superseded one through its log.
        case stepDown
        case exit
    }

    package var notice: Notice
    package var progress: Progress
    package var quorum: Quorum
    /// False only if the log proves that the survivor had each change of a client that this node has.
    package var mayHaveOwnChanges: Bool
    /// Whether the other former members have had the time to link with this node.
    package var hasWaited: Bool

    package init(notice: Notice, progress: Progress, quorum: Quorum, mayHaveOwnChanges: Bool, hasWaited: Bool) {
        self.notice = notice
        self.progress = progress
        self.quorum = quorum
        self.mayHaveOwnChanges = mayHaveOwnChanges
        self.hasWaited = hasWaited
    }

    package var nextStep: Step {
        guard progress == .none, notice != .givenUpByInactiveCluster else { return .carryOn }
        // A properly removed node cannot reach a majority, so this proves a recovery.
        if quorum == .proven { return .stepDown }
        guard hasWaited else { return .wait }
        return notice == .givenUp && (mayHaveOwnChanges || quorum == .linked) ? .wait : .exit
    }

    /// What the node tells the recovered cluster; nil if that has nothing to rescue from it.
    package var condition: FormerMemberCondition? {
        if progress == .steppedDown || nextStep == .stepDown { return .superseded }
        if quorum == .proven { return .serving }
        return mayHaveOwnChanges ? .alone : nil
    }
}

/// All that decides what the recovered cluster does with a former member's report (regions.md R34).
package struct ReturnedMemberFacts: Equatable, Sendable {
    package enum Step: Equatable, Sendable {
        case ignore
        /// Store the report as one that the operator has dealt with.
        case recordAsAcknowledged
        /// Store the report, which raises `former-members-returned`.
        case report
    }

    package var reported: FormerMemberCondition
    /// The node's last stored report.
    package var stored: FormerMemberCondition?
    package var isStoredAcknowledged: Bool
    /// Whether the operator has acknowledged a superseded majority of the same recovery. It had every committed entry.
    package var isMajorityAcknowledged: Bool

    package init(
        reported: FormerMemberCondition, stored: FormerMemberCondition?, isStoredAcknowledged: Bool,
        isMajorityAcknowledged: Bool
    ) {
        self.reported = reported
        self.stored = stored
        self.isStoredAcknowledged = isStoredAcknowledged
        self.isMajorityAcknowledged = isMajorityAcknowledged
    }

    package var nextStep: Step {
        // A node that serves, or may serve, gets changes that no acknowledgement covers.
        let mayHaveServed = [reported, stored].contains { $0 == .serving || $0 == .unknown }
        if reported == stored { return mayHaveServed && isStoredAcknowledged ? .report : .ignore }
        return isMajorityAcknowledged && !mayHaveServed ? .recordAsAcknowledged : .report
    }
}
