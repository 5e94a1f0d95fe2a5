internal import Logging
package import State

/// Proposes the removal of secrets whose deletion date has passed; `apply` decides.
package struct DeletionSweeper: LeaderTask {
    /// The maximum number of removals proposed per sweep.
    static let secretsPerSweepMax = 200
    /// The delay after a sweep that was not full. A secret may outlive its deletion date by this long.
    private static let sweepInterval = Duration.seconds(10)

    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    package func run(with state: StateHandle) async {
        await state.waitForRevertChecks()
        await PeriodicTask("delete the secrets whose recovery window has ended", state, logger).run {
            guard try await sweep(with: state) == Self.secretsPerSweepMax else {
                try await pruneTombstones(with: state)
                return Self.sweepInterval
            }
            // More secrets are due. Until queries see the removals, the next sweep would find the same secrets.
            await state.waitUntilVisibleOrStalled()
            return .zero
        }
    }

    /// - Returns: How many secrets were due. Refused removals are still due at the next sweep.
    func sweep(with state: StateHandle) async throws -> Int {
        let now = state.now
        let heldThrough = try state.store.deletionHold(at: now)?.holdsDeletionsDueBy
        let dueSecrets = try state.store.secrets.dueDeletions(
            after: heldThrough, by: now, limit: Self.secretsPerSweepMax)
        try await state.propose(all: dueSecrets.map { ($0.account, .purgeDeletedSecret($0.reference)) }, at: now)
            .throwIfAllRefused()
        return dueSecrets.count
    }

    /// Drops expired tombstones. Purging a secret that is already gone makes `apply` drop the expired
    /// ``RemovalsHeader`` of its account.
    func pruneTombstones(with state: StateHandle) async throws {
        let now = state.now
        guard try state.store.permissions(at: now).pruneByAge.isAllowed else { return }
        let tombstones = try state.store.secrets.expiredTombstones(by: now, limit: Self.secretsPerSweepMax)
        try await state.propose(all: tombstones.map { ($0.account, .purgeDeletedSecret($0.reference)) }, at: now)
            .throwIfAllRefused()
    }
}
