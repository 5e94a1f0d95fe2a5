internal import Logging
internal import State

/// Enrolls the resources that existed before a standby rule was added.
struct StandbyBackfiller: LeaderTask {
    private static let pollInterval = Duration.seconds(1)
    /// Above this many pending changes, a region gets one batch per ``pollInterval``, which keeps its lag short. The
    /// backfill does not stop, since the pending changes may be waiting for a key.
    private static let backlogMax = 4_096

    let logger: Logger

    func run(with state: StateHandle) async {
        while !Task.isCancelled {
            var canContinue = false
            do {
                for record in try state.store.standbyRecords(.outgoing) where record.backfill != nil {
                    _ = try await state.proposeAndWait(.standby(.backfill(region: record.region)))
                    if try state.store.backlog(of: record.region).count < Self.backlogMax { canContinue = true }
                }
            } catch {
                if !Task.isCancelled {
                    logger.warning("cannot apply a standby rule; retrying", metadata: ["error": "\(error)"])
                }
            }
            if !canContinue { await state.sleep(Self.pollInterval) }
        }
    }
}
