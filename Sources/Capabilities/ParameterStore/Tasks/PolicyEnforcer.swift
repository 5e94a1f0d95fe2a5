internal import LMDB
internal import Logging
internal import Operator
internal import Processes
internal import State

/// Proposes enforcement of the parameter policies that are due. `apply` makes the final decision, using a time that the
/// majority has confirmed.
struct PolicyEnforcer: LeaderTask {
    /// Maximum number of due parameters, and of expired removal records, in one round.
    private static let commandsMax = 200
    private static let interval = Swift.Duration.seconds(1)
    /// Records of deleted parameters are kept for two days, so they need not be checked every second.
    private static let roundsPerPrune = 60

    let logger: Logger

    func run(with state: StateHandle) async {
        for round in 0... {
            let store = state.store
            let now = state.now
            var appliedCount = 0
            do {
                let commands = try await runBlocking {
                    try Self.commands(in: store, at: now, prunesRemovals: round.isMultiple(of: Self.roundsPerPrune))
                }
                appliedCount = await state.propose(all: commands, at: now)
            } catch {
                logger.warning("the policies of parameters cannot be read", metadata: ["error": "\(error)"])
                await state.sleep(Self.interval * 60)
            }
            // Until queries see the changes, the next round would find the same parameters.
            if appliedCount > 0 { await state.waitUntilVisibleOrStalled() }
            if appliedCount < Self.commandsMax { await state.sleep(Self.interval) }
            if Task.isCancelled { return }
        }
    }

    static func commands(in store: StateStore, at now: Timestamp, prunesRemovals: Bool) throws -> [(
        account: AccountID, command: Command
    )] {
        let hold = try store.deletionHold(at: now)
        let dueIDs = try store.withIndex(PolicyGroup.self) { index, txn in
            let entries = index.entries(of: .pending, before: now).filter { entry in
                guard let hold, let expiration = index.time(of: entry.key, in: .expiration) else { return true }
                return expiration > hold.dueUpTo
            }
            return try entries.prefix(commandsMax).compactMap {
                try store.parameter(at: $0.key.span.bytes, in: txn)?.id
            }
        }
        let expiredRemovals =
            prunesRemovals ? try store.expiredRemovals(of: ChangedParameter.self, by: now, limit: commandsMax) : []
        return dueIDs.map { ($0.account, .parameters(.enforcePolicies($0))) }
            + expiredRemovals.map { ($0.id.account, .parameters(.forgetRemovals)) }
    }
}
