import Raft
import Testing

@testable import Node

@testable import State

struct RekeyPlanTests {
    private func state(_ phase: Rekeying.Phase) -> Rekeying {
        var state = Rekeying()
        state.phase = phase
        state.phaseStartIndex = 70
        state.newestTerm = 4
        return state
    }

    private func next(_ phase: Rekeying.Phase, ownTerm: UInt32 = 4, awaited: [NodeID] = []) -> RekeyCommand? {
        RekeyPlan.nextCommand(state(phase), localKeyTerm: ownTerm, pendingNodes: awaited, nextNodeID: NodeID(9))
    }

    @Test func keyTermIsNeverReused() {
        #expect(next(.idle) == nil)
        #expect(next(.asked) == .reserveKeyTerm(term: 5))
        #expect(next(.spreading, ownTerm: 3) == .reserveKeyTerm(term: 5))
        #expect(next(.asked, ownTerm: 6) == .reserveKeyTerm(term: 7))
    }

    @Test(arguments: [Rekeying.Phase.spreading, .rewrapping, .retiring, .cutting, .forgetting])
    func aPhaseWaitsForEveryMember(phase: Rekeying.Phase) {
        let done = NodeID(1)
        let behind = NodeID(2)
        let silent = NodeID(3)
        #expect(
            RekeyPlan.pendingNodes(
                in: state(phase), members: [silent, done, behind, silent],
                completedPhaseIndexes: [done: 70, behind: 60]) == [
                    behind, silent,
                ])
        #expect(next(phase, awaited: [silent]) == nil)
        #expect(next(phase) == .advancePhase(from: 70, nextNode: NodeID(9)))
    }
}
