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
        while !Task.isCancelled {
            guard await sweep(with: state) == Self.secretsPerSweepMax else {
                await pruneTombstones(with: state)
                await state.sleep(Self.sweepInterval)
                continue
            }
            // More secrets are due. Until queries see the removals, the next sweep would find the same secrets.
            await state.waitUntilVisibleOrStalled()
        }
    }

    /// - Returns: How many secrets were removed. Refused removals are still due at the next sweep.
    func sweep(with state: StateHandle) async -> Int {
        let now = state.now
        do {
            let heldThrough = try state.store.postRestoreDeletionHold(at: now)?.holdsDeletionsDueBy
            let dueSecrets = try state.store.dueDeletions(after: heldThrough, by: now, limit: Self.secretsPerSweepMax)
            return await state.propose(all: dueSecrets.map { ($0.account, .purgeDeletedSecret($0.reference)) }, at: now)
        } catch {
            logger.warning("secrets that are due for deletion cannot be listed", metadata: ["error": "\(error)"])
            return 0
        }
    }

    /// Drops expired tombstones. Purging a secret that is already gone makes `apply` drop the expired
    /// ``RemovalsHeader`` of its account.
    func pruneTombstones(with state: StateHandle) async {
        let now = state.now
        do {
            let expiredTombstones = try state.store.expiredTombstones(by: now, limit: Self.secretsPerSweepMax)
            _ = await state.propose(
                all: expiredTombstones.map { ($0.account, .purgeDeletedSecret($0.reference)) }, at: now)
        } catch {
            logger.warning("removed secrets cannot be listed", metadata: ["error": "\(error)"])
        }
    }
}
