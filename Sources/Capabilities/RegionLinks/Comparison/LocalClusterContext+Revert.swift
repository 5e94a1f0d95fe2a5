internal import Logging
internal import RecoveryRules
internal import Replicas
internal import State

extension LocalClusterContext {
    /// Acts on what a region has shown of this cluster's disks (regions.md R29).
    ///
    /// - Parameter wasDisplaced: Whether a clone took the region while this cluster ran. Their fork is then unknown.
    func heed(_ evidence: RecoveryFacts.Evidence, of region: String, wasDisplaced: Bool = false) async throws {
        guard RecoveryFacts(.restart, .running, regions: evidence).nextStep == .recordRevert else { return }
        let command = TimelineCommand.recordRevert(
            .region(region, isContested: evidence == .rival),
            sharedIndex: wasDisplaced ? 0 : try store.comparisons.lastDeliveryIndex(to: region))
        logger.error(
            "this cluster was reverted or cloned; 'conclave status' says what to do", metadata: ["region": "\(region)"])
        try await handle.proposeAndWait(Command(command)).throwIfRefused()
    }
}
