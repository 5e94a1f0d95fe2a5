internal import API
internal import Logging
internal import Processes
internal import Secrets
package import State

/// Starts rotations, retries and daily checks when they are due, and expires invocations that have timed out. It only
/// proposes commands; `apply` decides.
package struct RotationScheduler: LeaderTask {
    private static let proposalsMax = 200
    private static let pollInterval = Duration.seconds(1)
    private static let holdsAgeMax = Duration.seconds(5)

    private let logger: Logger
    private let gate: (any RotationGate)?
    private let dailyChecks: DailyLoginChecks
    private let cluster: ReplicatedState

    init(logger: Logger, gate: (any RotationGate)?, dailyChecks: DailyLoginChecks, cluster: ReplicatedState) {
        self.cluster = cluster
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
        let rotations = state.store.rotations
        var dueCommands = try rotations.dueCommands(by: now, limit: Self.proposalsMax, gate: gate)
        // Cached holds are enough to keep waiting. A start needs fresh ones.
        for maxAge in [Self.holdsAgeMax, .zero]
        where dueCommands.contains(where: { $0.command.value is SecretRotationCommand }) {
            let inUse = try await secretsThatWait(at: now, holds: await cluster.holds(maxAge: maxAge))
            dueCommands = try rotations.dueCommands(by: now, limit: Self.proposalsMax, gate: gate, inUse: inUse)
            for (index, due) in dueCommands.enumerated().reversed() where try await waitsForReaders(due, at: now) {
                dueCommands.remove(at: index)
            }
        }
        // The round after a full batch starts at once.
        if dueCommands.count < Self.proposalsMax { dueCommands += try dailyChecks.dueCommands(by: now, gate: gate) }
        try await state.propose(all: dueCommands, at: now).throwIfAllRefused()
        return dueCommands.count
    }

    private func waitsForReaders(_ due: (account: AccountID, command: Command), at now: Timestamp) async throws -> Bool
    {
        guard let secret = (due.command.value as? SecretRotationCommand)?.secret else { return false }
        return try await !cluster.staleReaders(of: SecretKey(account: due.account, name: secret.name), ifDueBy: now)
            .isEmpty
    }

    /// Includes the logins that are not due, since one may become due before the alarms are read.
    private func secretsThatWait(at now: Timestamp, holds: ClusterHolds) async throws -> Set<SecretKey> {
        let uses = try await runBlocking { [cluster] in try cluster.loginUses?.uses(dueBy: now, holds: holds) } ?? [:]
        return Set(uses.filter { _, use in use.map { $0.dependants(for: $0.purpose).isEmpty } != true }.keys)
    }
}
