import RecoveryRules
import Testing

/// Checks each rule on all 108 combinations of a former member's facts.
struct FormerMemberFactsTests {
    static let all: [FormerMemberFacts] = FormerMemberFacts.Notice.allCases.flatMap { notice in
        FormerMemberFacts.Progress.allCases.flatMap { progress in
            FormerMemberFacts.Quorum.allCases.flatMap { quorum in
                [(false, false), (false, true), (true, false), (true, true)].map {
                    FormerMemberFacts(
                        notice: notice, progress: progress, quorum: quorum, mayHaveOwnChanges: $0, hasWaited: $1)
                }
            }
        }
    }

    private func steps(where condition: (FormerMemberFacts) -> Bool) -> Set<FormerMemberFacts.Step> {
        Set(Self.all.filter(condition).map(\.nextStep))
    }

    private func isNew(_ facts: FormerMemberFacts) -> Bool {
        facts.progress == .none && facts.notice != .givenUpByInactiveCluster
    }

    @Test func aMajorityStepsDownAndNothingElseDoes() {
        for facts in Self.all {
            #expect((facts.nextStep == .stepDown) == (isNew(facts) && facts.quorum == .proven), "\(facts)")
        }
    }

    @Test func aNodeWithoutAMajorityServesNoClient() {
        #expect(steps { isNew($0) && $0.quorum != .proven } == [.wait, .exit])
    }

    @Test func anInactiveClusterStopsNobodyAndAResumeLasts() {
        #expect(steps { !isNew($0) } == [.carryOn])
    }

    @Test func noNodeExitsBeforeItHasWaitedForTheOthers() {
        #expect(!steps { !$0.hasWaited }.contains(.exit))
    }

    @Test func afterARecoveryOnlyALoneNodeWithNothingMoreExits() {
        #expect(
            Self.all.filter { $0.notice != .removed && $0.nextStep == .exit } == [
                FormerMemberFacts(
                    notice: .givenUp, progress: .none, quorum: .none, mayHaveOwnChanges: false, hasWaited: true)
            ])
    }

    @Test func aRemovedNodeExitsWhateverItsLogHas() {
        #expect(steps { isNew($0) && $0.notice == .removed && $0.quorum != .proven && $0.hasWaited } == [.exit])
    }

    @Test func everyMajorityAndEveryOwnChangeIsReported() {
        for facts in Self.all {
            let isSilent = !facts.mayHaveOwnChanges && facts.quorum != .proven && facts.progress != .steppedDown
            #expect((facts.condition == nil) == isSilent, "\(facts)")
            let serves = facts.quorum == .proven && facts.nextStep == .carryOn && facts.progress != .steppedDown
            #expect((facts.condition == .serving) == serves, "\(facts)")
        }
    }
}

/// Checks each rule on all 80 combinations of the recovered cluster's facts.
struct ReturnedMemberFactsTests {
    static let all: [ReturnedMemberFacts] = FormerMemberCondition.allCases.flatMap { reported in
        ([nil] + FormerMemberCondition.allCases).flatMap { stored in
            [(false, false), (false, true), (true, false), (true, true)].map {
                ReturnedMemberFacts(
                    reported: reported, stored: stored, isStoredAcknowledged: $0, isMajorityAcknowledged: $1)
            }
        }
    }

    private func steps(where condition: (ReturnedMemberFacts) -> Bool) -> Set<ReturnedMemberFacts.Step> {
        Set(Self.all.filter(condition).map(\.nextStep))
    }

    @Test func aRepeatedReportIsIgnoredUnlessTheNodeMayHaveServedSinceItsAcknowledgement() {
        #expect(!steps { $0.reported != $0.stored }.contains(.ignore))
        for facts in Self.all where facts.reported == facts.stored {
            let isNews = facts.isStoredAcknowledged && [.serving, .unknown].contains(facts.reported)
            #expect(facts.nextStep == (isNews ? .report : .ignore), "\(facts)")
        }
    }

    @Test func newsIsReportedUnlessAnAcknowledgedMajorityCoversIt() {
        #expect(steps { $0.reported != $0.stored && !$0.isMajorityAcknowledged } == [.report])
        let fenced: [FormerMemberCondition?] = [nil, .alone, .superseded]
        for facts in Self.all where facts.reported != facts.stored && facts.isMajorityAcknowledged {
            let isCovered = fenced.contains(facts.reported) && fenced.contains(facts.stored)
            #expect(facts.nextStep == (isCovered ? .recordAsAcknowledged : .report), "\(facts)")
        }
    }
}
