internal import Logging
internal import RecoveryRules
internal import Replicas
internal import State

extension LocalClusterContext {
    /// Acts on what a region has shown of this cluster's disks (regions.md R29). Until its upgrade allows it to record
    /// a revert, the cluster only stores the notice that release 0.11.0 shows as a finding.
    ///
    /// - Parameter wasDisplaced: Whether a clone took the region while this cluster ran. Their fork is then unknown.
    func heed(_ evidence: RecoveryFacts.Evidence, of region: String, wasDisplaced: Bool = false) async throws {
        guard RecoveryFacts(.restart, .running, regions: evidence).nextStep == .recordRevert else { return }
        if try store.level() >= .v0_12 {
            let command = TimelineCommand.recordRevert(
                .region(region, isContested: evidence == .rival),
                sharedIndex: wasDisplaced ? 0 : try store.comparisons.lastDeliveryIndex(to: region))
            logger.error(
                "this cluster was reverted or cloned; 'conclave status' says what to do",
                metadata: ["region": "\(region)"])
            return try await handle.proposeAndWait(Command(command)).throwIfRefused()
        }
        let record = try store.comparisons.record(of: region, for: .verification)
        guard try record.isOpen || !store.comparisons.hasRollbackNotice(from: region) else { return }
        var random = runtime.makeRandomGenerator()
        let notice = try store.comparisons.rollbackNotice(for: region)
        for page in ComparisonPage.split([notice], runID: random.next(), answering: record.request) {
            let command = ComparisonCommand.storePage(region: region, .verification, page)
            try await handle.proposeAndWait(Command(command)).throwIfRefused()
        }
    }
}
