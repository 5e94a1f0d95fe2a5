internal import Logging
internal import Replicas
internal import State

extension LocalClusterContext {
    /// Makes this cluster a reverted one (regions.md R29). Until its upgrade allows that, it only stores the notice
    /// that release 0.11.0 shows as a finding.
    ///
    /// - Parameter wasDisplaced: Whether a clone took the region while this cluster ran. Their fork is then unknown.
    func reportRevert(behind region: String, isContested: Bool, wasDisplaced: Bool = false) async throws {
        if try store.level() >= .v0_12 {
            let command = TimelineCommand.recordRevert(
                .region(region, isContested: isContested),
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
