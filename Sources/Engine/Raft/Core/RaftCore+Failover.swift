/// The schedule of a follower's early pre-votes, after the transport has reported that its leader is unreachable.
struct Failover: Sendable {
    var nextPreVote: Instant
    /// The wait from `nextPreVote` until the one after it. It doubles each time.
    var interval: Interval
}

/// Replaces a leader whose process has ended, without waiting for the election timeout (`spec/raft.md` C12).
///
/// The report may be false. It only makes this node forget the leader and start pre-votes, which every node that still
/// hears the leader refuses. The leader's next message ends the failover.
extension RaftCore {
    /// The offset between the pre-votes of two followers.
    private var failoverStagger: Interval { Interval(nanoseconds: settings.electionTimeout.nanoseconds / 100) }

    mutating func peerIsUnreachable(_ node: NodeID) {
        // A lease rests on the followers' promise to elect no other leader for a whole election timeout.
        guard node == leader, !isLeader, !settings.usesLeases || isPlanted(.failoverBreaksLease) else { return }
        changeLeader(to: nil)
        lastLeaderContact = nil
        // Followers start in the order of their ids, so that they do not split the vote.
        let candidates = membership.allVoters.filter { $0 != node }
        guard candidates.contains(id) else { return }
        failover = Failover(
            nextPreVote: clock + failoverStagger * UInt64(candidates.count { $0 < id }),
            interval: failoverStagger * UInt64(candidates.count))
        continueFailover()
    }

    /// Starts the pre-vote that is due. It is repeated, since the others may notice the leader's loss later.
    mutating func continueFailover() {
        guard let current = failover, clock >= current.nextPreVote else { return }
        let isLast = current.interval >= settings.electionTimeout
        failover = isLast ? nil : Failover(nextPreVote: clock + current.interval, interval: current.interval * 2)
        campaignOnRequest()
    }

    /// Withdraws in favor of a candidate with a longer log or a lower id, after granting its pre-vote. Of two
    /// followers whose requests cross on the network, only one then campaigns.
    mutating func yieldFailover(to candidate: NodeID, last: EntryID) {
        guard failover != nil, last > shape.last || candidate < id else { return }
        failover = nil
        state = .following
    }
}
