internal import Raft

/// The result of checking a time against the voters' clocks.
package enum ClockVerdict: String, Codable, Sendable {
    /// The time is within five minutes of a majority's clocks.
    case confirmed
    /// Too few voters respond, but none of them contradicts the time.
    case unconfirmed
    /// A voter contradicts the time, and no voter's clock has a majority, so the correct time is unknown.
    case disputed
    /// A majority agrees on a different time.
    case wrong

    /// Whether at least one clock needs to be corrected.
    package var isContradicted: Bool { self == .disputed || self == .wrong }
}

/// Compares times against a majority of the voters' wall clocks. It has no side effects.
///
/// Clocks and times are given as *offsets*: milliseconds ahead of this node's monotonic clock. A peer's offset
/// therefore stays valid between its reports, even if this node's wall clock jumps.
struct ClockTally: Sendable {
    /// The tolerated clock skew, in milliseconds. Signed requests and joins tolerate the same.
    static let skewMax: Int64 = 300_000

    var membership = Membership.none
    /// The clock offsets of this node and of the peers that respond.
    var offsets: [NodeID: Int64] = [:]

    static func agree(_ one: Int64, _ other: Int64) -> Bool { abs(one - other) <= skewMax }

    func verdict(on offset: Int64) -> ClockVerdict {
        if hasMajority(offset) { return .confirmed }
        if confirmedOffset != nil { return .wrong }
        return voterOffsets.allSatisfy { Self.agree($0, offset) } ? .unconfirmed : .disputed
    }

    /// The offset of a voter's clock that a majority agrees with, if there is one.
    var confirmedOffset: Int64? { voterOffsets.first(where: hasMajority) }

    /// The median of the voters' offsets; of two middle ones, the later.
    var medianOffset: Int64? { voterOffsets.sorted().dropFirst(voterOffsets.count / 2).first }

    private var voterOffsets: [Int64] { membership.allVoters.compactMap { offsets[$0] } }

    private func hasMajority(_ offset: Int64) -> Bool {
        membership.outcome { voter in offsets[voter].map { Self.agree($0, offset) } } == .won
    }
}
