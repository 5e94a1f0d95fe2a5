/// All that decides how a cluster goes on from a state that may be older than one it has had (regions.md R29, R35).
///
/// A restore, a revert, a clone, a salvage and `conclave cluster recover` each gather what the three witnesses are known
/// to have, and carry out ``nextStep``. Further evidence can only make the step stricter, so a caller that has heard
/// one witness may leave out the others.
package struct RecoveryFacts: Equatable, Sendable {
    /// How the cluster has come to its state.
    package enum Cause: CaseIterable, Sendable {
        /// It started from its own disks, which may have been reverted or cloned.
        case restart
        /// One survivor was made the whole cluster.
        case lostMajority
        case salvage
        /// The operator has chosen the moment, and so expects later changes to be missing.
        case restore
    }

    package enum Phase: CaseIterable, Sendable {
        /// A command has changed nothing yet.
        case planning
        case running
        /// The operator asks to resume the cluster.
        case resuming
    }

    /// What one witness is known to have, from harmless to grave.
    package enum Evidence: CaseIterable, Comparable, Sendable {
        /// Also for a witness that does not exist.
        case nothingNewer
        /// It has been asked, and may still answer.
        case pending
        /// It cannot be compared, and so may have anything.
        case unavailable
        /// It has acknowledged changes that the cluster lacks.
        case newer
        /// It shows that another cluster with this one's identity is alive.
        case rival
    }

    package enum Step: Equatable, Sendable {
        case proceed
        /// Start nothing irreversible until the witnesses have answered.
        case wait
        /// Go on, say which witness was not compared, and compare it when it answers.
        case warn
        /// Change nothing: the cluster can go on without a loss.
        case refuse
        /// Print the restore that loses less. Whoever goes on has a reverted cluster.
        case offerRestore
        /// Keep serving, and report the other cluster.
        case reportRival
        /// Make the cluster a reverted one.
        case recordRevert
        /// Report the witness, and leave the decision to `conclave operator resume`.
        case awaitResume
        /// Resume only if the operator accepts the loss of data.
        case requireConsent
    }

    package var cause: Cause
    package var phase: Phase
    package var backup: Evidence
    /// The gravest evidence of all paired regions.
    package var regions: Evidence
    /// The nodes that the recovery gives up. They are a rival if they are a majority.
    package var formerMembers: Evidence

    package init(
        _ cause: Cause, _ phase: Phase, backup: Evidence = .nothingNewer, regions: Evidence = .nothingNewer,
        formerMembers: Evidence = .nothingNewer
    ) {
        self.cause = cause
        self.phase = phase
        self.backup = backup
        self.regions = regions
        self.formerMembers = formerMembers
    }

    package var nextStep: Step {
        switch phase {
        case .planning: plannedStep
        case .running: runningStep
        case .resuming: resumingStep
        }
    }

    private var witnesses: [Evidence] { [backup, regions, formerMembers] }
    private var hasDoubt: Bool { witnesses.contains { $0 != .nothingNewer } }

    private var plannedStep: Step {
        if cause == .lostMajority, formerMembers == .rival { return .refuse }
        if backup >= .newer { return .offerRestore }
        return hasDoubt ? .warn : .proceed
    }

    private var runningStep: Step {
        // A restored cluster is a copy already.
        if cause == .restore { return witnesses.contains { $0 >= .newer } ? .awaitResume : .proceed }
        // Files that appear while the cluster runs do not say which of the two writers is the original.
        let isBackupContested = cause == .restart && backup == .rival
        if regions >= .newer || backup >= .newer && !isBackupContested { return .recordRevert }
        if formerMembers >= .newer { return .awaitResume }
        if isBackupContested { return .reportRival }
        if witnesses.contains(.pending) { return .wait }
        // Nearly every restart has lost nothing, so silence must not hold it for good.
        return hasDoubt && cause != .restart ? .warn : .proceed
    }

    /// Unlike the other causes, a restore has shown the operator its loss already.
    private var resumingStep: Step {
        (cause == .restore ? formerMembers >= .newer : hasDoubt) ? .requireConsent : .proceed
    }
}
