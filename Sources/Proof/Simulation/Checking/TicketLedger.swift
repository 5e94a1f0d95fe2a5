import Raft

/// Checks that one core answers each ticket of a proposal or a read exactly once (V12, V23). Clients cannot show this,
/// since their node ignores a second result and times out on a missing one.
struct TicketLedger {
    /// How long a ticket may stay open under one leader, in election timeouts. The core gives up after two.
    private static let openTimeoutsMax: UInt64 = 10

    /// When each open ticket was given to the core, on the node's clock.
    private var openedAt: [Ticket: Instant] = [:]
    /// When the core's role, term or leader last changed, which may restart a ticket's timeout.
    private var standingChangedAt: Instant
    private var lastTickAt: Instant

    init(lifeBegan: Instant) {
        standingChangedAt = lifeBegan
        lastTickAt = lifeBegan
    }

    mutating func recordStep(_ input: Input, _ effects: Effects, now: Instant) throws(BrokenRule) {
        switch input {
        case .propose(let proposals): for proposal in proposals { openedAt[proposal.ticket] = now }
        case .read(let tickets): for ticket in tickets { openedAt[ticket] = now }
        case .tick: lastTickAt = now
        default: break
        }
        if effects.standing != nil { standingChangedAt = now }
        for result in effects.proposals { try close(result.ticket) }
        for result in effects.reads {
            switch result {
            case .ready(let tickets, _), .failed(let tickets, _): for ticket in tickets { try close(ticket) }
            }
        }
    }

    /// Fails if the core has lost a ticket. Holds only for a member that has caught up with a working leader.
    func checkNoneIsLost(electionTimeout: Interval) throws(BrokenRule) {
        let lostTickets = openedAt.filter {
            max($0.value, standingChangedAt) + electionTimeout * Self.openTimeoutsMax < lastTickAt
        }
        guard let ticket = lostTickets.keys.min(by: { $0.raw < $1.raw }) else { return }
        throw BrokenRule(rule: "V23 progress", text: "the core never answers ticket \(ticket)")
    }

    private mutating func close(_ ticket: Ticket) throws(BrokenRule) {
        // The world uses its repair ticket for several reads at once.
        guard openedAt.removeValue(forKey: ticket) == nil, ticket != World.repairTicket else { return }
        throw BrokenRule(rule: "V12 exactly once", text: "the core answers ticket \(ticket), which is not open")
    }
}
