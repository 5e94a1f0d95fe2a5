package import Logging

/// Proposes the steps of each ``Migration`` that brings the state's rows to the layout of its feature level.
package struct Migrator: LeaderTask {
    /// Steps proposed per round. Rounds are a second apart, which leaves most of the log's capacity to clients.
    private static let stepsPerRound = 20
    private static let roundInterval = Duration.seconds(1)

    private let logger: Logger

    package init(logger: Logger) { self.logger = logger }

    package func run(with state: StateHandle) async {
        await PeriodicTask("migrate the stored data", state, logger).run(every: Self.roundInterval) {
            try await proposeNextSteps(with: state)
        }
    }

    /// Proposes the next steps, if there are any. A step that is refused or lost is retried in a later round.
    func proposeNextSteps(with state: StateHandle) async throws {
        guard try state.store.isMigrating() else { return }
        try await state.propose(all: Array(repeating: (.nobody, .migrate), count: Self.stepsPerRound), at: state.now)
            .throwIfAllRefused()
    }
}
