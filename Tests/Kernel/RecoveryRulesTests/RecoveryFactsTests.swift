import RecoveryRules
import Testing

/// Checks each rule on all 1,500 combinations of the facts.
struct RecoveryFactsTests {
    typealias Evidence = RecoveryFacts.Evidence

    static let all: [RecoveryFacts] = RecoveryFacts.Cause.allCases.flatMap { cause in
        RecoveryFacts.Phase.allCases.flatMap { phase in
            Evidence.allCases.flatMap { backup in
                Evidence.allCases.flatMap { regions in
                    Evidence.allCases.map {
                        RecoveryFacts(cause, phase, backup: backup, regions: regions, formerMembers: $0)
                    }
                }
            }
        }
    }

    private func steps(where condition: (RecoveryFacts) -> Bool) -> Set<RecoveryFacts.Step> {
        Set(Self.all.filter(condition).map(\.nextStep))
    }

    @Test func withoutEvidenceEveryRecoveryProceeds() {
        #expect(steps { $0.gravest == .nothingNewer } == [.proceed])
    }

    @Test func onlyAMajorityThatAnswersRefusesAndItAlwaysDoes() {
        for facts in Self.all {
            let hasMajority = facts.cause == .lostMajority && facts.phase == .planning && facts.formerMembers == .rival
            #expect((facts.nextStep == .refuse) == hasMajority, "\(facts)")
        }
    }

    @Test func aPlanOffersTheRestoreOfANewerBackupAndNamesEveryOtherDoubt() {
        #expect(steps { $0.phase == .planning && $0.backup >= .newer } == [.offerRestore, .refuse])
        #expect(
            steps { $0.phase == .planning && $0.backup < .newer && $0.gravest > .nothingNewer } == [.warn, .refuse])
    }

    @Test func aRunningClusterNeverPassesOverNewerChanges() {
        #expect(
            steps { $0.phase == .running && $0.gravest >= .newer } == [.recordRevert, .awaitResume, .reportRival])
    }

    @Test func aNewerBackupOrRegionRevertsEveryClusterButARestoredOne() {
        let isBehind = { (facts: RecoveryFacts) in
            facts.phase == .running && (facts.backup == .newer || facts.regions >= .newer)
        }
        #expect(steps { isBehind($0) && $0.cause != .restore } == [.recordRevert])
        #expect(steps { isBehind($0) && $0.cause == .restore } == [.awaitResume])
    }

    @Test func silenceRevertsNoClusterAndIsNoAllClearAfterARecovery() {
        let isSilent = { (facts: RecoveryFacts) in
            facts.phase == .running && [.pending, .unavailable].contains(facts.gravest)
        }
        #expect(steps { isSilent($0) && [.lostMajority, .salvage].contains($0.cause) } == [.wait, .warn])
        #expect(steps { isSilent($0) && $0.cause == .restart } == [.wait, .proceed])
    }

    @Test func aCloneInTheBackupDoesNotRevertItsOriginal() {
        #expect(RecoveryFacts(.restart, .running, backup: .rival).nextStep == .reportRival)
    }

    @Test func aSalvageBehavesLikeALostMajority() {
        for facts in Self.all where facts.cause == .lostMajority && facts.nextStep != .refuse {
            var salvage = facts
            salvage.cause = .salvage
            #expect(salvage.nextStep == facts.nextStep, "\(facts)")
        }
    }

    @Test func aResumeNeedsConsentToEveryLossThatNoRestoreHasShown() {
        for facts in Self.all where facts.phase == .resuming {
            let mayLose = facts.cause == .restore ? facts.formerMembers >= .newer : facts.gravest > .nothingNewer
            #expect(facts.nextStep == (mayLose ? .requireConsent : .proceed), "\(facts)")
        }
    }

    @Test func anotherWitnessNeverLiftsWhatOneHasShown() {
        let witnesses: [WritableKeyPath<RecoveryFacts, Evidence>] = [\.backup, \.regions, \.formerMembers]
        for facts in Self.all {
            for witness in witnesses {
                var fewer = facts
                fewer[keyPath: witness] = .nothingNewer
                #expect(fewer.nextStep.caution <= facts.nextStep.caution, "\(facts)")
            }
        }
    }
}

extension RecoveryFacts {
    fileprivate var gravest: Evidence { max(backup, regions, formerMembers) }
}

extension RecoveryFacts.Step {
    fileprivate var caution: Int {
        switch self {
        case .proceed: 0
        case .warn: 1
        case .wait: 2
        case .reportRival: 3
        case .awaitResume, .offerRestore, .requireConsent: 4
        case .recordRevert, .refuse: 5
        }
    }
}
