package import Logging
internal import Replicas
internal import State

/// Enrolls the resources that existed before a standby rule was added, and retries the replicas that have failed.
package struct StandbyBackfiller: LeaderTask {
    private static let pollInterval = Duration.seconds(1)
    /// Above this many pending changes, a region gets one batch per ``pollInterval``, which keeps its lag short. The
    /// backfill does not stop, since the pending changes may be waiting for a key.
    private static let backlogMax = 4_096

    package let logger: Logger

    package init(logger: Logger) { self.logger = logger }

    func run(with state: StateHandle) async {
        var retrySchedule = StandbyRetrySchedule()
        while !Task.isCancelled {
            var canContinue = false
            do {
                var commands: [(region: String, command: StandbyCommand)] = []
                for record in try state.store.standbyRecords(.outgoing) where record.backfill != nil {
                    commands.append((record.region, .backfill(region: record.region)))
                }
                if try !state.store.regions().isEmpty {
                    for (region, numbers) in try retrySchedule.nextBatches(in: state.store, at: .now) {
                        commands.append((region, .retry(region: region, resourceNumbers: numbers)))
                    }
                }
                for (region, command) in commands {
                    _ = try await state.proposeAndWait(.standby(command))
                    if try state.store.backlog(of: region).count < Self.backlogMax { canContinue = true }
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
