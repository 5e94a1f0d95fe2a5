import Testing

@testable import Crypto

@testable import Encodings

@testable import Node

@testable import Raft

@testable import State

@Suite("The membership follows the registry")
struct MembershipPlanTests {
    private func nodes(active: [UInt64], removed: [UInt64] = []) -> [NodeRecord] {
        (active.map { ($0, NodeRecord.State.active) } + removed.map { ($0, .removed(at: TestCluster.start)) }).map { id, state in
            NodeRecord(
                id: NodeID(id), peerAddress: NodeAddress("127.0.0.1:1")!, apiAddress: NodeAddress("127.0.0.1:2")!,
                publicKeys: [SHA256.hash([UInt8(id)].span.bytes)], addedAt: TestCluster.start, state: state, version: "1")
        }
    }

    private func membership(_ voters: [UInt64], learners: [UInt64] = [], outgoing: [UInt64] = []) -> Membership {
        Membership(voters: voters.map(NodeID.init), outgoing: outgoing.map(NodeID.init), learners: learners.map(NodeID.init), generation: 5)
    }

    @Test("a new node learns first, and votes when it has caught up")
    func grow() {
        #expect(MembershipPlan.next(membership([1]), nodes(active: [1, 2, 3])) == .with { $0.addLearners = [NodeID(2), NodeID(3)] })
        #expect(MembershipPlan.next(membership([1], learners: [2, 3]), nodes(active: [1, 2, 3])) == .promote(NodeID(2)))
        #expect(MembershipPlan.next(membership([1, 2, 3]), nodes(active: [1, 2, 3])) == nil)
        #expect(MembershipPlan.next(membership([1, 2, 3]), nodes(active: [1, 2, 3]), level: .v0_2) == .raiseFeatureLevel(to: 1))
    }

    @Test("the level rises to what every member's program knows; not while one is silent, nor while the operator holds it")
    func level() {
        let members = membership([1, 2], learners: [3])
        func level(_ known: [UInt64: FeatureLevel], isHeld: Bool = false) -> FeatureLevel {
            MembershipPlan.level(members, known: Dictionary(uniqueKeysWithValues: known.map { (NodeID($0), $1) }), isHeld: isHeld)
        }
        let third = FeatureLevel(rawValue: 2)
        #expect(level([1: .v0_2, 2: .v0_2, 3: .v0_2]) == .v0_2)
        #expect(level([1: third, 2: .v0_2, 3: third, 4: .v0_1]) == .v0_2)
        #expect(level([1: .v0_2, 2: .v0_2, 3: .v0_1]) == .v0_1)
        #expect(level([1: .v0_2, 2: .v0_2]) == .v0_1)
        #expect(level([1: .v0_2, 2: .v0_2, 3: .v0_2], isHeld: true) == .v0_1)
        let risen = Membership(voters: [NodeID(1), NodeID(2)], featureLevel: 1)
        #expect(MembershipPlan.level(risen, known: [NodeID(1): .v0_2], isHeld: false) == .v0_2)
    }

    @Test("a removed node leaves; a learner takes its place in the same change, or the node leaves alone when no learner can")
    func shrink() {
        #expect(MembershipPlan.next(membership([1, 2, 3]), nodes(active: [1, 2], removed: [3])) == .remove(NodeID(3)))
        let replacing = nodes(active: [1, 2, 4], removed: [3])
        #expect(MembershipPlan.next(membership([1, 2, 3], learners: [4]), replacing) == .replace(NodeID(3), by: NodeID(4)))
        #expect(MembershipPlan.next(membership([1, 2, 3], learners: [4]), replacing, insistsOnReplacement: false) == .remove(NodeID(3)))
        #expect(MembershipPlan.next(membership([1, 2], learners: [3]), nodes(active: [1, 2], removed: [3])) == .remove(NodeID(3)))
    }

    @Test("a removed node that is dead leaves before one that answers, and a learner that answers is preferred")
    func silentFirst() {
        let registry = nodes(active: [1], removed: [2, 3])
        #expect(MembershipPlan.next(membership([1, 2, 3]), registry, silent: [NodeID(3)]) == .remove(NodeID(3)))
        let growing = membership([1], learners: [2, 3])
        #expect(MembershipPlan.next(growing, nodes(active: [1, 2, 3]), silent: [NodeID(2)]) == .promote(NodeID(3)))
    }

    @Test("no change is begun that would leave no answering majority")
    func keepsMajority() {
        let registry = nodes(active: [1, 3], removed: [2])
        let dead: Set = [NodeID(3)]
        #expect(MembershipPlan.next(membership([1, 2, 3]), registry, silent: dead) == nil)
        #expect(MembershipPlan.next(membership([1, 2], learners: [3]), registry, silent: dead) == .remove(NodeID(2)))
        let joined = nodes(active: [1, 3, 4], removed: [2])
        #expect(MembershipPlan.next(membership([1, 2, 3], learners: [4]), joined, silent: dead) == .replace(NodeID(2), by: NodeID(4)))
    }

    @Test("a leader whose state is behind its log does not remove a member that it has not heard of")
    func staleRegistry() {
        #expect(MembershipPlan.next(membership([1, 2, 3, 4]), nodes(active: [1, 2, 3])) == nil)
    }

    @Test("nothing is begun while the cluster is between two memberships")
    func joint() {
        #expect(MembershipPlan.next(membership([1, 2], outgoing: [1]), nodes(active: [1, 2, 3])) == nil)
    }

    @Test("from any membership it reaches the registry's in a few steps, and never takes the last voter")
    func converges() throws {
        var generator = SystemRandomNumberGenerator()
        for _ in 0..<500 {
            let voters = (1...5).filter { _ in Bool.random(using: &generator) }.map(UInt64.init)
            guard !voters.isEmpty else { continue }
            let learners = (6...7).filter { _ in Bool.random(using: &generator) }.map(UInt64.init)
            let active = [voters[0]] + (2...9).filter { _ in Bool.random(using: &generator) }.map(UInt64.init).filter { $0 != voters[0] }
            let registry = nodes(active: active, removed: (1...9).map(UInt64.init).filter { !active.contains($0) })
            var current = membership(voters, learners: learners)
            var steps = 0
            while let change = MembershipPlan.next(current, registry) {
                switch try current.applying(change) {
                case .unchanged: Issue.record("a step that changes nothing: \(change)")
                case .simple(let next): current = next
                case .joint(let next): current = next.final
                }
                steps += 1
                try #require(steps < 30)
            }
            #expect(Set(current.voters) == Set(active.map(NodeID.init)))
            #expect(current.learners.isEmpty)
        }
    }
}
