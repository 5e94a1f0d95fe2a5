internal import Logging
internal import NIOCore
internal import Raft
internal import State
internal import Telemetry

/// Feeds ``ClusterClock``, and keeps a node whose clock is wrong from campaigning.
extension PeerDesk {
    /// What the desk remembers of clocks between two beats.
    struct ClockWatch {
        /// Peers whose clocks are far from this node's, as was said in the log.
        var distantPeers: Set<NodeID> = []
        /// What the log said last of this node's clock.
        var logged = ClockVerdict.confirmed
    }

    /// Clocks that differ by more are worth a line in the log, in milliseconds.
    private static let warningDifference: Int64 = 10_000

    /// - Parameters:
    ///   - milliseconds: The peer's wall clock, from its status.
    ///   - askedAt: When this node asked for that status.
    func heardClock(_ milliseconds: Int64?, of peer: NodeID, askedAt: Instant) {
        // An answer that has waited, for example while this process was stopped, shows a time that is past.
        guard let milliseconds, BootClock.now.elapsed(since: askedAt).nanoseconds <= UInt64(Self.requestTimeout.nanoseconds) else { return }
        let time = Timestamp(millisecondsSince1970: milliseconds)
        node.clock.note(time, of: peer)
        let difference = time.millisecondsSince1970 - WallClock.milliseconds
        guard abs(difference) > Self.warningDifference else {
            clocks.distantPeers.remove(peer)
            return
        }
        guard clocks.distantPeers.insert(peer).inserted else { return }
        logger.warning(
            "the clocks differ: dates will be wrong, and from five minutes on a node takes no writes; set the clocks",
            metadata: ["peer": "\(peer)", "seconds_ahead": "\(difference / 1_000)"])
    }

    /// At each beat.
    func watchClock() {
        node.clock.follow(node.board.facts.membership.membership)
        log(node.clock.verdict)
    }

    /// Whether the message, sent or received, would begin a campaign of this node although its clock is wrong. It is dropped, which Raft tolerates
    /// for any message. The node still votes, and a voter whose clock is confirmed can be elected.
    func startsUnfitCampaign(_ message: Message) -> Bool {
        switch message.payload {
        case .preVote: message.from == node.id && node.clock.verdict == .wrong
        case .timeoutNow: message.to == node.id && node.clock.verdict == .wrong
        default: false
        }
    }

    private func log(_ verdict: ClockVerdict) {
        guard verdict != clocks.logged else { return }
        switch verdict {
        // The loss of the majority is reported elsewhere.
        case .unconfirmed: return
        case .confirmed: logger.notice("this node's clock agrees with the majority's again")
        case .disputed: logger.error("no majority of the nodes agrees on the time; writes are refused until the clocks are set")
        case .wrong:
            let ahead = WallClock.seconds - node.clock.now.millisecondsSince1970 / 1_000
            logger.error(
                "this node's clock is wrong, by the majority's; until it is set, the node does not lead, takes no writes and deletes nothing",
                metadata: ["seconds_ahead": "\(ahead)"])
        }
        clocks.logged = verdict
    }
}
