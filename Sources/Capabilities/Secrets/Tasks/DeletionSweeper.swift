internal import Logging
package import State

/// Removes secrets whose deletion date has come, by proposing it: `apply` decides.
package struct DeletionSweeper: LeaderTask {
    /// Removals proposed at a time.
    static let secretsPerSweepMax = 200
    /// Between sweeps that find little. A secret may outlast its deletion date by so long.
    private static let pause = Duration.seconds(10)

    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    package func run(with state: StateHandle) async {
        while !Task.isCancelled {
            guard await sweep(with: state) == Self.secretsPerSweepMax else {
                await forgetRemovals(with: state)
                await state.rest(Self.pause)
                continue
            }
            // More secrets are due. Until queries see the removals, the next sweep would find the same secrets.
            await state.waitUntilVisibleOrStalled()
        }
    }

    /// - Returns: How many secrets were removed. What was refused is due at the next sweep still.
    func sweep(with state: StateHandle) async -> Int {
        let now = state.now
        do {
            let held = try state.store.deletionHold(at: now)?.through
            let due = try state.store.dueDeletions(after: held, by: now, limit: Self.secretsPerSweepMax)
            return await state.propose(all: due.map { ($0.account, .purgeDeletedSecret($0.reference)) }, at: now)
        } catch {
            logger.warning("secrets that are due for deletion cannot be listed", metadata: ["error": "\(error)"])
            return 0
        }
    }

    /// A purge of a secret that is gone already makes the state forget the expired ``Removals`` of its account.
    func forgetRemovals(with state: StateHandle) async {
        let now = state.now
        do {
            let expired = try state.store.expiredRemovals(by: now, limit: Self.secretsPerSweepMax)
            _ = await state.propose(all: expired.map { ($0.account, .purgeDeletedSecret($0.reference)) }, at: now)
        } catch {
            logger.warning("removed secrets cannot be listed", metadata: ["error": "\(error)"])
        }
    }
}
