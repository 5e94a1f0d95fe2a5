package import Logging
package import RegionLinks
internal import Replicas
internal import State

/// Enrolls the resources that existed before a standby rule was added, and retries the replicas that have failed.
package struct StandbyBackfiller: LeaderTask {
    private static let pollInterval = Duration.seconds(1)
    /// Above this many pending changes, a region gets one batch per ``pollInterval``, which keeps its lag short. The
    /// backfill does not stop, since the pending changes may be waiting for a key.
    private static let backlogMax = 4_096

    package let logger: Logger
    private let runtime: any RegionRuntime

    package init(logger: Logger, runtime: any RegionRuntime = SystemRegionRuntime()) {
        self.logger = logger
        self.runtime = runtime
    }

    func run(with state: StateHandle) async {
        var retrySchedule = StandbyRetrySchedule()
        await PeriodicTask("apply the standby rules", state, logger).run {
            var commands: [(region: String, command: StandbyCommand)] = []
            for record in try state.store.standby.records(.outgoing) where record.backfill != nil {
                commands.append((record.region, .backfill(region: record.region)))
            }
            if try !state.store.replicas.regions().isEmpty {
                for (region, numbers) in try retrySchedule.nextBatches(in: state.store, at: runtime.now) {
                    commands.append((region, .retry(region: region, resourceNumbers: numbers)))
                }
            }
            var canContinue = false
            try await commands.attemptEach { region, command in
                try await state.proposeAndWait(.standby(command)).throwIfRefused()
                if try state.store.replicas.backlog(of: region).count < Self.backlogMax { canContinue = true }
            }
            return canContinue ? .zero : Self.pollInterval
        }
    }
}
