/// The rules that the product does not meet yet. Each is an expected failure: a long run fails unless it occurs.
///
/// A violation counts as one of these only if the ledger has seen the fault's cause, and the run then goes on. To
/// require a fix, delete its case.
enum KnownFault: CaseIterable {
    // MARK: Restore

    /// A restored primary replaces or removes a replica's versions that it never knew (regions.md R20).
    case resumeDestroysNewerVersions
    /// A restored home sends a key that was deleted after its snapshot (regions.md R21).
    case resumeRevivesKey
    /// A restored primary sends an item that was deleted after its snapshot, and no plan names it (regions.md R21).
    case resumeRevivesDeletedItem
    /// A region is restored to a time before it took over. Its followers go back to a lower epoch, or keep following a
    /// region that is not the home (regions.md R1, R2).
    case restoreForgetsTakeover
    /// A restore of either side leaves a replica without a primary, and without a finding (regions.md R10).
    case restoreLeavesUnreportedOrphan
    /// A standby accepts a resumed copy while the original answers, and locks the original out (regions.md R13).
    case practiceCopyTakesOverStandby
    /// What such a copy has delivered stays, while the original reports that the replica is in sync (regions.md R10).
    case standbyStaysStaleAfterPracticeCopy

    // MARK: Promotion, rejoin and switch-over

    /// A new home sends a key whose deletion never reached it (regions.md R21).
    case takeoverRevivesKey
    /// One of two primaries sends an item that the other has deleted, and no plan names it (regions.md R21).
    case takeoverRevivesDeletedItem
    /// A root key or its deactivation never reaches a promoted or restored home that lacks it (regions.md R10, R21).
    case rootKeysAreNotReconciled
    /// A former home that rejoins before the new one has sent the account keeps it as its own (regions.md R1).
    case earlyRejoinLeavesAccountWritable
    /// A promotion detaches a replica that has rejoined and got no delivery yet, and so leaves two primaries
    /// (regions.md R2).
    case promotionAfterRejoinDetaches
    /// A replica that is detached during a handover replicates back with epoch 0 (regions.md R2).
    case detachmentResetsEpoch
    /// A primary that has added its predecessor as a replica again ignores its detachment, and keeps advising a rejoin
    /// (regions.md R26).
    case detachedPredecessorIsStillAwaited
    /// A former primary rejoins a successor that has removed it as a replica, and stays stale without a finding
    /// (regions.md R10).
    case rejoinFollowsPrimaryThatRemovedIt
    /// Two primaries both stay writable if one does not list the other as a replica (regions.md R1).
    case unlistedPrimariesNeverCompareEpochs
    /// A replica refuses a new primary that it does not know as a fellow replica, as after a rejoin (regions.md R3).
    case replicaRefusesUnlistedSuccessor
    /// A third region's replica keeps following a former primary, since the new one has removed it or never had it
    /// (regions.md R10).
    case takeoverStrandsThirdReplica
}
