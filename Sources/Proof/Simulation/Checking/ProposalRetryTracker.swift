import Raft
import Requests

/// Checks that a node retries its clients' proposals: while there is a leader, a proposal that is neither answered nor
/// in flight must be proposed again (V23). Observes one Raft core's inputs and effects, and the answers to clients.
struct ProposalRetryTracker {
    private enum Stage {
        /// Not in flight. `sweeps` counts the node's request sweeps, with a known leader, since the proposal became
        /// idle.
        case idle(sweeps: Int)
        case inFlight(Ticket)
        /// Committed; the client is answered once this node applies the entry.
        case committed(LogIndex)
    }

    private var pendingProposals: [(id: ProposalID, stage: Stage)] = []

    mutating func recordProposal(_ id: ProposalID) { pendingProposals.append((id, .idle(sweeps: 0))) }
    mutating func recordAnswer(_ id: ProposalID) { pendingProposals.removeAll { $0.id == id } }

    mutating func recordStep(_ input: Input, _ effects: Effects) {
        if case .propose(let proposals) = input {
            for proposal in proposals {
                let id = RegisterCommand(proposal.command.payload, level: .max)?.id
                if let position = pendingProposals.firstIndex(where: { $0.id == id }) {
                    pendingProposals[position].stage = .inFlight(proposal.ticket)
                }
            }
        }
        for result in effects.proposals {
            guard
                let position = pendingProposals.firstIndex(where: {
                    if case .inFlight(result.ticket) = $0.stage { true } else { false }
                })
            else { continue }
            if case .committed(let entry) = result.outcome {
                pendingProposals[position].stage = .committed(entry.index)
            } else {
                pendingProposals[position].stage = .idle(sweeps: 0)
            }
        }
    }

    /// Records that the node has swept its pending requests, and fails if a proposal has been idle for too many sweeps.
    ///
    /// - Parameter applied: The applied index known to the node's driver.
    mutating func recordSweep(hasLeader: Bool, applied: LogIndex) throws(BrokenRule) {
        guard hasLeader else { return }
        // Each sweep retries at least one proposal, starting with the one that has waited longest.
        let sweepsMax = pendingProposals.count + 2
        for position in pendingProposals.indices {
            switch pendingProposals[position].stage {
            case .idle(let sweeps):
                pendingProposals[position].stage = .idle(sweeps: sweeps + 1)
                guard sweeps > sweepsMax else { break }
                throw BrokenRule(
                    rule: "V23 progress",
                    text: "proposal \(pendingProposals[position].id.low) waits, and is not proposed again")
            case .committed(let index) where index <= applied: pendingProposals[position].stage = .idle(sweeps: 0)
            case .committed, .inFlight: break
            }
        }
    }
}
