internal import Logging
internal import NIOCore
internal import Raft
internal import State
internal import Telemetry

/// Feeds peers' times into ``ClusterClock``, and keeps a node whose clock is wrong from campaigning.
extension PeerDesk {
    /// What has been logged about clocks, so that each change is logged only once.
    struct ClockLogState {
        /// The peers whose clock skew has been logged.
        var skewedPeers: Set<NodeID> = []
        /// The last logged verdict on this node's clock.
        var loggedVerdict = ClockVerdict.confirmed
    }

    /// A clock skew above this many milliseconds is logged as a warning.
    private static let skewWarningThreshold: Int64 = 10_000

    /// - Parameter requestedAt: When this node requested the status.
    func recordPeerClock(from status: NodeStatus, of peer: NodeID, requestedAt: Instant) {
        // Ignore a delayed response, whose time is outdated. This happens, for example, when this process was
        // suspended.
        guard BootClock.now.elapsed(since: requestedAt).nanoseconds <= UInt64(Self.requestTimeout.nanoseconds) else {
            return
        }
        let time = Timestamp(millisecondsSince1970: status.clock)
        // The steady clock comes first, so that no peer confirms a time without telling that it has jumped.
        if let report = status.steadyClock { store.steadyClock.merge(report) }
        node.clock.recordPeerTime(time, of: peer)
        updateSteadyClock()
        let difference = time.millisecondsSince1970 - WallClock.milliseconds
        guard abs(difference) > Self.skewWarningThreshold else {
            clocks.skewedPeers.remove(peer)
            return
        }
        guard clocks.skewedPeers.insert(peer).inserted else { return }
        logger.warning(
            "the clocks differ: dates will be wrong, and from five minutes on a node takes no writes; set the clocks",
            metadata: ["peer": "\(peer)", "seconds_ahead": "\(difference / 1_000)"])
    }

    /// Updates the clock's membership, and logs a change of verdict. Called on every tick.
    func checkClock() {
        node.clock.updateMembership(node.board.facts.membership.membership)
        logVerdictChange(node.clock.verdict)
        updateSteadyClock()
    }

    /// Whether this sent or received message would make this node campaign although its clock is wrong. Such a message
    /// is dropped, which Raft tolerates for any message. The node still votes, so a voter with a confirmed clock can be
    /// elected.
    func startsCampaignWithWrongClock(_ message: Message) -> Bool {
        switch message.payload {
        case .preVote: message.from == node.id && node.clock.verdict == .wrong
        case .timeoutNow: message.to == node.id && node.clock.verdict == .wrong
        default: false
        }
    }

    private func logVerdictChange(_ verdict: ClockVerdict) {
        guard verdict != clocks.loggedVerdict else { return }
        switch verdict {
        // Loss of quorum is reported elsewhere.
        case .unconfirmed: return
        case .confirmed: logger.notice("this node's clock agrees with the majority's again")
        case .disputed:
            logger.error("no majority of the nodes agrees on the time; writes are refused until the clocks are set")
        case .wrong:
            let secondsAhead = WallClock.seconds - node.clock.now.millisecondsSince1970 / 1_000
            logger.error(
                "this node's clock is wrong, by the majority's; until it is set, the node does not lead, takes no writes and deletes nothing",
                metadata: ["seconds_ahead": "\(secondsAhead)"])
        }
        clocks.loggedVerdict = verdict
    }
}
