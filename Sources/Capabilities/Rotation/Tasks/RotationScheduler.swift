internal import Logging
package import State

/// Starts rotations, retries and daily checks when they are due, and expires invocations that have timed out. It only
/// proposes commands; `apply` decides.
package struct RotationScheduler: LeaderTask {
    private static let proposalsMax = 200
    private static let pollInterval = Duration.seconds(1)

    private let logger: Logger
    private let gate: (any RotationGate)?
    private let dailyChecks: DailyLoginChecks

    init(logger: Logger, gate: (any RotationGate)?, dailyChecks: DailyLoginChecks) {
        self.dailyChecks = dailyChecks
        self.logger = logger
        self.gate = gate
    }

    package func run(with state: StateHandle) async {
        await state.waitForRevertChecks()
        let store = state.store
        let hold = (try? store.permissions())?.rotate.hold
        var isPaused = hold != nil
        if let hold { logger.warning("\(hold.message("rotations are paused"))") }
        await PeriodicTask("start the rotations that are due", state, logger).run {
            if isPaused, try store.permissions().rotate.isAllowed {
                isPaused = false
                logger.notice("rotations are resumed")
            }
            let proposedCount = try await proposeDueCommands(with: state)
            // Waits until these changes are visible to queries. Otherwise the next round would find the same rotations
            // and invocations due.
            if proposedCount > 0 { await state.waitUntilVisibleOrStalled() }
            return proposedCount < Self.proposalsMax ? Self.pollInterval : .zero
        }
    }

    private func proposeDueCommands(with state: StateHandle) async throws -> Int {
        let now = state.now
        var dueCommands = try state.store.rotations.dueCommands(by: now, limit: Self.proposalsMax, gate: gate)
        // The round after a full batch starts at once.
        if dueCommands.count < Self.proposalsMax { dueCommands += try dailyChecks.dueCommands(by: now, gate: gate) }
        try await state.propose(all: dueCommands, at: now).throwIfAllRefused()
        return dueCommands.count
    }
}
