import Raft
import Requests

/// Checks that each proposal is executed at most once and answered at most once, and that the answer matches the
/// outcome (V11, V12, V27).
struct AnswerTracker {
    private struct Execution {
        var index: LogIndex
        var reply: CommandReply
    }

    private var executions: [ProposalID: Execution] = [:]
    /// Each proposal's latest reply that was newly computed, rather than replayed for a duplicate.
    private var replies: [ProposalID: CommandReply] = [:]
    private var answers: [ProposalID: Result<CommandReply, ProposalFailure>] = [:]

    /// Records the first time that any node applies the entry at `index`, which holds this proposal.
    mutating func recordApplied(_ id: ProposalID, at index: LogIndex, _ reply: CommandReply, isRepeated: Bool)
        throws(BrokenRule)
    {
        guard !isRepeated else {
            if replies[id] != reply {
                throw BrokenRule(rule: "V12 exactly once", text: "the repeated answer at \(index) is not the first one")
            }
            return
        }
        replies[id] = reply
        // An expired proposal may or may not have been executed before; the state machine no longer knows.
        guard reply != .expired else { return }
        if let firstExecution = executions.updateValue(Execution(index: index, reply: reply), forKey: id) {
            throw BrokenRule(
                rule: "V12 exactly once",
                text: "proposal \(id.low) of node \(id.high) is executed at \(firstExecution.index) and at \(index)")
        }
        if case .failure(let failure)? = answers[id], failure != .outcomeUnknown {
            throw refusedButExecuted(id, failure, at: index)
        }
    }

    /// Records and checks a node's answer to the proposal's client.
    mutating func recordAnswer(_ id: ProposalID, _ answer: Result<CommandReply, ProposalFailure>) throws(BrokenRule) {
        guard answers.updateValue(answer, forKey: id) == nil else {
            throw BrokenRule(rule: "V12 exactly once", text: "proposal \(id.low) of node \(id.high) is answered twice")
        }
        switch answer {
        case .success(let reply):
            // A lagging node may report the result of the proposal's first copy, while a later copy has expired on
            // another node.
            guard replies[id] == reply || executions[id]?.reply == reply else {
                let actual = replies[id].map { "\($0)" } ?? "nothing"
                throw BrokenRule(
                    rule: "V11 durability",
                    text: "proposal \(id.low) of node \(id.high) gave \(actual), and its client is told \(reply)")
            }
        case .failure(.outcomeUnknown): break
        case .failure(let failure):
            if let execution = executions[id] { throw refusedButExecuted(id, failure, at: execution.index) }
        }
    }

    private func refusedButExecuted(_ id: ProposalID, _ failure: ProposalFailure, at index: LogIndex) -> BrokenRule {
        BrokenRule(
            rule: "V27 refused is not done",
            text: "proposal \(id.low) of node \(id.high) is executed at \(index), and its client is told: \(failure)"
        )
    }
}
