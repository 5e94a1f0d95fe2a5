package import Logging
internal import Replicas
internal import State

/// Proposes the purge of replaced parameters whose recovery window has ended; `apply` decides.
package struct ReplacedParameterSweeper: LeaderTask {
    /// Small, since each parameter has up to 100 rows.
    private static let batchSize = 16
    private static let sweepInterval = Duration.seconds(10)

    package let logger: Logger

    package init(logger: Logger) { self.logger = logger }

    func run(with state: StateHandle) async {
        await state.waitForRevertChecks()
        await PeriodicTask("delete replaced parameters", state, logger).run {
            let now = state.now
            let heldThrough = try state.store.deletionHold(at: now)?.holdsDeletionsDueBy
            let keys = try state.store.replicas.expiredReplacedParameters(
                after: heldThrough, by: now, limit: Self.batchSize
            )
            .map(\.key)
            guard !keys.isEmpty else { return Self.sweepInterval }
            try await state.proposeAndWait(.parameterReplicas(.purgeReplaced(keys))).throwIfRefused()
            return .zero
        }
    }
}
