/// How often the rare things happened that a run is there to find: a run without them proves little (`spec/raft.md` §3.4).
package struct Coverage: Hashable, Sendable {
    private var counts = [UInt64](repeating: 0, count: CoverageMark.allCases.count)

    package init() {}

    package subscript(mark: CoverageMark) -> UInt64 { counts[mark.rawValue] }

    /// Places that no run passed through.
    package var missing: [CoverageMark] { CoverageMark.allCases.filter { self[$0] == 0 } }

    package mutating func mark(_ mark: CoverageMark) { counts[mark.rawValue] += 1 }

    package mutating func add(_ other: Coverage) {
        for position in counts.indices { counts[position] += other.counts[position] }
    }
}

/// A place that a run can pass through.
package enum CoverageMark: Int, CaseIterable, Sendable {
    // What the nodes lived through
    case election
    case leaderCrash
    /// A follower gave up its leader before the election timeout.
    case fastFailover
    case leaderCrashWhileJoint
    case jointFinishedByAnotherLeader
    case crashBetweenEffects
    case crashDuringAppend
    case crashDuringRecovery
    case crashDuringInstall
    case checkpointLost
    case restart
    case pausedLeader
    case diskFailure
    case diskFull
    case diskHung
    case logDamaged
    case logRepairedFromState
    case recoveringBegan
    case recoveringEnded
    case nodeLost
    case nodeWiped
    case nodeRetired
    case clockJump
    case connectionReset
    case ambush
    case calmWeather
    case uncommittedTruncated
    case snapshotInstalled
    case snapshotRolledForward
    case snapshotResumed
    case snapshotRefused
    case logCompacted
    case prefetch
    case transferDone
    case transferFailed
    case membershipChanged
    case featureLevelRaised

    // What clients lived through
    case writeAnswered
    case writeRefused
    case writeUnknown
    case writeRetried
    /// A put that had been done under another proposal.
    case writeRecognized
    case readAtLeader
    case readAtFollower
    case readFailed
    case readWithoutRound
    case leaseRead

    // What nodes did for them
    /// Several went to the core at once.
    case proposalsGathered
    /// An attempt was refused or got lost, and another one had to follow.
    case attemptRefused
    case attemptLost
    /// A proposal stood in the log once more.
    case proposalRepeated
    case proposalExpired
    /// The entry came with a snapshot, and a copy of the proposal brought the outcome.
    case answeredFromMemory
    case requestRefused
    case requestGivenUp
    case clientsDismissed
}
