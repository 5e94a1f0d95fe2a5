import Raft
import RecoveryRules
import SeededRandom

@testable import Replicas
@testable import State

extension LogGenerator {
    func generateSuccession() throws {
        let propose = proposer(of: SuccessionCommand.self)
        let region = pick(Self.peerRegions)
        let successor = ClusterTimeline.founding.forked(as: TimelineID(rawValue: random.next()), at: number(0...99))
        try propose(80, .recordTimeline(region: region, .founding))
        try propose(50, .approve(region: region, successor.id))
        try propose(50, .setSteppedDown(region: region, chance(50)))
        try propose(50, .setChallenged(region: region, chance(50)))
        try propose(
            50,
            .acceptSuccessor(
                region: region, maybe(successor), replacing: store.replicas.timeline(ofRegion: region)?.id,
                members: RegionMembership(lastRemovalAt: now), endpoints: []))
        try proposer(of: TimelineCommand.self)(40, .forkAfterRecovery(commitIndex: store.committedIndex()))
        let backup = RevertRecord.NewerBackup(series: "series", sharedIndex: number(0...99), from: now, until: now)
        let evidence: RevertRecord.Evidence = pick([.backup(backup), .region(region, isContested: chance(50))])
        try proposer(of: TimelineCommand.self)(40, .recordRevert(evidence, sharedIndex: backup.sharedIndex))
        try generateRecovery(finding: evidence)
        try proposer(of: TimelineCommand.self)(100, .acceptRevert(backup: store.revert()?.backup))
        try propose(
            70,
            .recordVerdict(
                region: region, pick([.accepted, .refused, .superseded, .approved]), on: store.timeline().id))
        try generateReturnedMembers()
        // A cluster that stayed superseded would refuse the commands of most other generators.
        try submit(Command(TimelineCommand.declareSuccession))
    }

    private func generateRecovery(finding evidence: RevertRecord.Evidence) throws {
        let propose = proposer(of: TimelineCommand.self)
        let fork = RecoveryRecord.Fork(timeline: .founding, committedIndex: number(0...9), lastIndex: 9, lastTerm: 1)
        let record = RecoveryRecord(
            isSalvage: chance(50), recoveredAt: now, committedIndex: fork.committedIndex,
            backup: .init(fork: fork, seriesStart: maybe(now), lastSnapshotAt: maybe(now)))
        try propose(70, .recovery(.begin(record)))
        try propose(50, .recovery(.recordComparison(until: now)))
        try propose(50, .recovery(.reopenComparison))
        try propose(30, .recovery(.recordLoss(evidence)))
        try propose(50, .recovery(.giveUpBackup))
    }

    private func generateReturnedMembers() throws {
        let propose = proposer(of: ReturnedMembersCommand.self)
        let recovery = MajorityRecovery(
            time: now, survivor: NodeID(1), timeline: .founding, lastEntry: EntryID(term: Term(1), index: LogIndex(9)),
            commit: LogIndex(number(0...9)))
        try propose(50, .recordRecovery(recovery))
        let member = ReturnedMember(node: NodeID(2), recoveredAt: now, condition: pick(FormerMemberCondition.allCases))
        try propose(70, .recordReturn(member))
        try propose(60, .acknowledge(store.returnedMembers() ?? ReturnedMembers(members: [member], noticedAt: now)))
        try propose(30, .stepDown(recoveredAt: now))
    }
}
