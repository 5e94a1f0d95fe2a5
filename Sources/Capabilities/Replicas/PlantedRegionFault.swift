/// Deliberate bugs in the region protocol, to prove that its simulation detects them.
///
/// Each is injected where the rule is enforced, as `if RegionFaultInjector.isPlanted(.theFault)`.
public enum PlantedRegionFault: CaseIterable, Sendable {
    // Roles
    /// A primary accepts writes after it has learned of its successor.
    case supersededPrimaryWrites
    /// A region changes accounts whose home is elsewhere.
    case followerChangesAccounts
    /// A promoted replica keeps its former primary's epoch.
    case promotionKeepsEpoch
    /// The source of a switch-over accepts writes behind its fence.
    case fenceIgnored
    /// The source of a switch-over hands over while changes are still queued.
    case handoverBeforeDrain

    // Delivery
    /// The receiver applies a delivery of a session that has ended.
    case endedSessionAccepted
    /// The confirmation of one change also removes a later one from the queue.
    case newerChangeSettled
    /// The deletion of a primary is not queued for its replicas.
    case deletionNotQueued
    /// The deactivation of a root key is not sent.
    case revokedRootKeyNotSent
    /// A parameter counts as delivered while its replica lacks older versions.
    case parameterHistoryNotSent

    // Recovery
    /// A restored cluster delivers before its operator has resumed the regions.
    case restoreDoesNotPause
    /// A cluster that continues from a survivor resumes a region that has newer changes.
    case recoveryIgnoresNewerRegion
    /// Nothing is sent again after either region was restored.
    case newHistoryIgnored
    /// A rejoin drops the versions that its plan promised to keep.
    case rejoinDropsHistory
}

/// Holds the injected fault, if any. Only builds that define `CONCLAVE_MUTANTS` can have one. The type is public so that
/// in other builds the optimizer removes the faults from every module.
public enum RegionFaultInjector {
    #if CONCLAVE_MUTANTS
        /// Task-local, so that it does not affect tests that run beside the simulation.
        @TaskLocal static var plantedFault: PlantedRegionFault?

        public static func isPlanted(_ fault: PlantedRegionFault) -> Bool { plantedFault == fault }
    #else
        @inlinable @inline(__always) public static func isPlanted(_ fault: PlantedRegionFault) -> Bool { false }
    #endif
}
