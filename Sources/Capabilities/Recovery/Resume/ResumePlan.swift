internal import Backups
internal import ByteCodec
package import Crypto
internal import RecoveryRules
package import Replicas
internal import State

/// What `conclave operator resume` would do, or has done.
package struct ResumePlan: Codable, Sendable {
    /// A region that a restore has paused. See `ResumeChanges` for the lists.
    package struct PausedRegion: Codable, Sendable {
        package enum State: String, Codable, Sendable {
            case compared, unreachable
        }

        package var region: String
        package var state: State
        package var taken: [Difference] = []
        package var lost: [Difference] = []
        package var notes: [Difference] = []
        /// The replicas and accounts here with changes that the region has lost in a restore of its own, as ARNs. Nil if
        /// there are none.
        package var newerHere: [String]?
        /// True if this cluster follows the region, and could not ask it for ``newerHere``; otherwise nil.
        package var isPrimaryUnchecked: Bool?
        /// Why the region awaits another decision after the plan was carried out.
        package var problem: String?
    }

    /// The ``id`` as the node computed it. The command cannot, since the JSON of a difference omits some of its fields.
    var plan = ""
    /// Whether the cluster is yet to become the successor.
    package var isCopy: Bool
    /// The region that has refused an earlier succession, or reported a successor.
    var rejectedBy: String?
    package var regions: [PausedRegion]
    /// The options of the backup schedule that the restore has dropped.
    var backupSchedule: String?
    /// Why this node cannot follow that schedule.
    var backupProblem: String?
    var resumesRotations: Bool
    /// Nil unless the cluster has a `RevertRecord`.
    var isReverted: Bool?
    /// Without the changes that a region supplies.
    var newerBackup: NewerBackupReport?
    /// Whether a standby follows KMS keys whose lost changes nothing can list.
    var hasUncomparedKeys: Bool?
    /// Whether the backup may be newer, but has not been read since the revert or recovery.
    var hasUncomparedBackup: Bool?
    /// A backup series that has another writer's files, and is not compared.
    var foreignSeries: String?
    /// See `RevertRecord.isContested`.
    var isContested: Bool?
    /// Whether the revert is a result of `conclave cluster recover` or a salvage.
    var isRecovered: Bool?
    /// Whether a region has changes that a salvaged cluster lacks, and cannot take.
    var isSalvageBehindRegion: Bool?
    /// Whether the cluster stops waiting for its backup from before a recovery.
    var givesUpBackup: Bool?
    var formerMembers: FormerMembers?
    /// Whether this cluster takes its place back from one that `conclave cluster recover` made of its node.
    var overrulesRecovery: Bool?
    var clockJump: ClockJumpPlan?
    /// The regions that are still paused after the plan was carried out; nil before.
    package var heldRegions: [String]?

    var hasChanges: Bool { resumesCluster || clockJump != nil || formerMembers != nil || givesUpBackup == true }
    private var resumesCluster: Bool { isCopy || !regions.isEmpty || backupSchedule != nil || resumesRotations }

    /// Whether `--yes` is not enough.
    var needsConsentToLoss: Bool {
        RecoveryFacts(
            cause, .resuming, backup: backupEvidence, regions: regionEvidence,
            formerMembers: overrulesRecovery == true
                ? .rival : formerMembers.map { $0.isMajority ? .rival : .newer } ?? .nothingNewer
        ).nextStep == .requireConsent
    }

    /// A plan that only ends the holds of a restore, or of a recovery that lacks nothing, counts as a restore's.
    private var cause: RecoveryFacts.Cause {
        if isReverted == true { return .restart }
        if isSalvageBehindRegion == true { return .salvage }
        return givesUpBackup == true ? .lostMajority : .restore
    }

    private var backupEvidence: RecoveryFacts.Evidence {
        if foreignSeries != nil { return .rival }
        if newerBackup?.losesChanges == true { return .newer }
        return hasUncomparedBackup == true ? .unavailable : .nothingNewer
    }

    /// Leaves out the changes that the resume takes.
    private var regionEvidence: RecoveryFacts.Evidence {
        if isContested == true { return .rival }
        if regions.contains(where: { !$0.lost.isEmpty }) { return .newer }
        return hasUncomparedKeys == true || regions.contains { $0.state != .compared } ? .unavailable : .nothingNewer
    }

    /// What the operator vouches for.
    var condition: String {
        var clauses: [String] = []
        if overrulesRecovery == true {
            clauses.append("the recovered cluster is stopped for good")
        } else if resumesCluster, isRecovered != true {
            clauses.append("the original is gone for good")
        }
        if isRecovered == true { clauses.append("you accept the losses that the plan lists") }
        if formerMembers != nil { clauses.append("the former members' writes and revocations are repeated here") }
        if givesUpBackup == true { clauses.append("the backup is lost for good") }
        if clockJump != nil { clauses.append("the clocks are right") }
        return "If " + clauses.joined(separator: " and ")
    }

    /// Covers all that the plan takes and loses.
    package var id: String {
        var bytes = clockJump?.fingerprint ?? []
        for region in regions where !(region.taken + region.lost).isEmpty {
            bytes.write(region.region)
            bytes.write(region.taken.digest)
            bytes.write(region.lost.digest)
        }
        for arns in regions.compactMap(\.newerHere) { bytes.write(list: arns) { $0.write($1) } }
        if let isReverted {
            bytes.write(isReverted)
            // Consent to a plan that loses nothing must not cover a region or backup that has since stopped answering.
            bytes.write(needsConsentToLoss)
        }
        if let newerBackup {
            bytes.write(newerBackup.lost.digest)
            bytes.write(newerBackup.problem == nil)
        }
        if let formerMembers { bytes.write(formerMembers.rescue) }
        if overrulesRecovery == true { bytes.write("overrulesRecovery") }
        if let isSalvageBehindRegion { bytes.write(isSalvageBehindRegion) }
        if let givesUpBackup { bytes.write(givesUpBackup) }
        return SHA256.hash(bytes.span.bytes).planID
    }
}

extension Digest {
    /// The short form in which operators see the digest of a plan.
    package var planID: String { String(hex.prefix(16)) }
}
