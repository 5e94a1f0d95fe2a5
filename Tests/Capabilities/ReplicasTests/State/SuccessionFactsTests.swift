import Testing

@testable import RegionLinks
@testable import Replicas

@Suite("The verdict on a region's cluster, for all combinations of facts")
struct SuccessionFactsTests {
    private let all: [SuccessionFacts]

    init() {
        var all: [SuccessionFacts] = []
        for node in SuccessionFacts.Node.allCases {
            for sender in SuccessionFacts.Sender.allCases {
                for answer: Bool? in [nil, false, true] {
                    for bits in 0..<16 {
                        let flags: [Bool] = [1, 2, 4, 8].map { bits & $0 != 0 }
                        all.append(
                            SuccessionFacts(
                                node: node, sender: sender, claimsRegion: flags[0], isApproved: flags[1],
                                canJudge: flags[2], isCaughtUp: flags[3], doesIncumbentAnswer: answer))
                    }
                }
            }
        }
        self.all = all
    }

    @Test("the incumbent is replaced exactly by an approved claim, or by a candidate's after its silence")
    func replacement() {
        for facts in all {
            let isJudged = facts.claimsRegion && facts.canJudge && facts.isCaughtUp
            let isOverride = facts.isApproved && facts.node != .removed && facts.sender != .incumbent
            let isVacant = facts.node == .current && facts.sender == .candidate && facts.doesIncumbentAnswer == false
            let isReplaced = isJudged && (isOverride || isVacant)
            #expect((facts.nextStep == .acceptSuccessor) == isReplaced, "\(facts)")
        }
    }

    @Test("every other step has its precondition, and none is repeated")
    func preconditions() {
        for facts in all {
            let isTrusted = facts.node == .current || facts.isApproved
            let isClaim = isTrusted && facts.claimsRegion
            let isJudged = isClaim && facts.canJudge && facts.isCaughtUp && !facts.isApproved
            let isJustified: Bool =
                switch facts.nextStep {
                case .closeLink, .acceptSuccessor: true
                case .catchUp: isClaim && !facts.isCaughtUp
                case .lookForIncumbent: isJudged && facts.sender == .candidate && facts.doesIncumbentAnswer == nil
                case .recordTimeline: isJudged && facts.sender == .firstReport
                case .answer(nil): isTrusted && !facts.claimsRegion
                case .answer(.accepted?): isClaim && (facts.sender == .incumbent || !facts.canJudge)
                case .answer(.superseded?): facts.sender == .predecessor && (isJudged || !isTrusted)
                case .answer(.refused?):
                    !isTrusted || isJudged && facts.doesIncumbentAnswer == true
                case .answer(.approved?): false
                }
            #expect(isJustified, "\(facts)")
            #expect((facts.nextStep == .closeLink) == (facts.node == .removed), "\(facts)")
        }
    }

    @Test("the incumbent's claim is accepted without a wait")
    func incumbent() {
        for facts in all where facts.node == .current && facts.sender == .incumbent && facts.claimsRegion {
            #expect(facts.nextStep == .answer(.accepted), "\(facts)")
        }
    }
}
