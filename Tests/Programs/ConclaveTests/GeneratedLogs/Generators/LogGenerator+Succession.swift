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
        try proposer(of: TimelineCommand.self)(100, .acceptRevert(backup: store.revert()?.backup))
        try propose(
            70,
            .recordVerdict(
                region: region, pick([.accepted, .refused, .superseded, .approved]), on: store.timeline().id))
        // A cluster that stayed superseded would refuse the commands of most other generators.
        try submit(Command(TimelineCommand.declareSuccession))
    }
}
