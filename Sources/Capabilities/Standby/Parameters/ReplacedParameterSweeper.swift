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
        while !Task.isCancelled {
            do {
                let now = state.now
                let heldThrough = try state.store.postRestoreDeletionHold(at: now)?.holdsDeletionsDueBy
                let keys = try state.store.expiredReplacedParameters(after: heldThrough, by: now, limit: Self.batchSize)
                    .map(\.key)
                if !keys.isEmpty, try await state.proposeAndWait(.parameterReplicas(.purgeReplaced(keys))) == .done {
                    continue
                }
            } catch {
                if !Task.isCancelled {
                    logger.warning("cannot purge replaced parameters; retrying", metadata: ["error": "\(error)"])
                }
            }
            await state.sleep(Self.sweepInterval)
        }
    }
}
