import Raft
import Requests

/// Checks that a node retries its clients' proposals: while there is a leader, a proposal that is neither answered nor
/// in flight must be proposed again (V23). Observes one Raft core's inputs and effects, and the answers to clients.
struct ProposalRetryTracker {
    private enum Stage {
        /// Not in flight. `sweeps` counts the node's request sweeps since then during which it knew a leader.
        case idle(sweeps: Int)
        case inFlight(Ticket)
        /// Committed; the client is answered once this node applies the entry.
        case committed(LogIndex)
    }

    private var pending: [(id: ProposalID, stage: Stage)] = []

    mutating func proposed(_ id: ProposalID) { pending.append((id, .idle(sweeps: 0))) }
    mutating func answered(_ id: ProposalID) { pending.removeAll { $0.id == id } }

    mutating func stepped(_ input: Input, _ effects: Effects) {
        if case .propose(let proposals) = input {
            for proposal in proposals {
                let id = RegisterCommand(proposal.command.payload, level: .max)?.id
                if let position = pending.firstIndex(where: { $0.id == id }) {
                    pending[position].stage = .inFlight(proposal.ticket)
                }
            }
        }
        for result in effects.proposals {
            guard
                let position = pending.firstIndex(where: {
                    if case .inFlight(result.ticket) = $0.stage { true } else { false }
                })
            else { continue }
            if case .committed(let entry) = result.outcome {
                pending[position].stage = .committed(entry.index)
            } else {
                pending[position].stage = .idle(sweeps: 0)
            }
        }
    }

    /// Records that the node has swept its pending requests, and fails if a proposal has been idle for too many sweeps.
    ///
    /// - Parameter applied: The applied index known to the node's driver.
    mutating func swept(hasLeader: Bool, applied: LogIndex) throws(BrokenRule) {
        guard hasLeader else { return }
        // Each sweep retries at least one proposal, starting with the one that has waited longest.
        let sweepsMax = pending.count + 2
        for position in pending.indices {
            switch pending[position].stage {
            case .idle(let sweeps):
                pending[position].stage = .idle(sweeps: sweeps + 1)
                guard sweeps > sweepsMax else { break }
                throw BrokenRule(
                    rule: "V23 progress", text: "proposal \(pending[position].id.low) waits, and is not proposed again")
            case .committed(let index) where index <= applied: pending[position].stage = .idle(sweeps: 0)
            case .committed, .inFlight: break
            }
        }
    }
}
