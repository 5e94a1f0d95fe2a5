internal import LMDB
internal import Logging
internal import Operator
internal import Processes
internal import State

/// Proposes enforcement of the parameter policies that are due. The state machine checks again that each policy is due,
/// against the command's timestamp, which a majority of nodes has confirmed.
struct PolicyEnforcer: LeaderTask {
    /// Maximum number of due parameters, and of expired tombstones, in one round.
    private static let commandsMax = 200
    private static let interval = Swift.Duration.seconds(1)
    /// Tombstones of deleted parameters are kept for two days, so they need not be checked every second.
    private static let roundsPerPrune = 60

    let logger: Logger

    func run(with state: StateHandle) async {
        await state.waitForRevertChecks()
        // Counts only successes, so that a failed pruning is repeated.
        var round = 0
        await PeriodicTask("enforce the policies of parameters", state, logger).run {
            let now = state.now
            let commands = try await runBlocking { [round, store = state.store] in
                try Self.commands(in: store, at: now, prunesTombstones: round.isMultiple(of: Self.roundsPerPrune))
            }
            try await state.propose(all: commands, at: now).throwIfAllRefused()
            round += 1
            // Until queries see the changes, the next round would find the same parameters.
            if !commands.isEmpty { await state.waitUntilVisibleOrStalled() }
            return commands.count < Self.commandsMax ? Self.interval : .zero
        }
    }

    static func commands(in store: StateStore, at now: Timestamp, prunesTombstones: Bool) throws -> [(
        account: AccountID, command: Command
    )] {
        let hold = try store.deletionHold(at: now)
        let dueIDs = try store.withIndex(PolicyDueTimeGroup.self) { index, txn in
            let entries = index.entries(of: .pending, before: now).filter { entry in
                guard let hold, let expiration = index.time(of: entry.key, in: .expiration) else { return true }
                return expiration > hold.holdsDeletionsDueBy
            }
            var ids: [ParameterID] = []
            for entry in entries where ids.count < commandsMax {
                guard let record = try store.parameters.parameter(at: entry.key.span.bytes, in: txn) else { continue }
                // Skips fenced parameters, whose commands would be refused in every round and crowd out the others.
                var isFenced = false
                for observer in store.parameters.observers where !isFenced {
                    isFenced = try observer.isFenced(record.parameterNumber, in: store, txn)
                }
                if !isFenced { ids.append(record.id) }
            }
            return ids
        }
        let expiredTombstones =
            try prunesTombstones && store.permissions(at: now).pruneByAge.isAllowed
            ? store.expiredTombstones(of: ChangedParameter.self, by: now, limit: commandsMax) : []
        return dueIDs.map { ($0.account, .parameters(.enforcePolicies($0))) }
            + expiredTombstones.map { ($0.id.account, .parameters(.pruneTombstones)) }
    }
}
