internal import LMDB
internal import Logging
internal import Operator
internal import Processes
internal import State

/// Proposes to carry out the policies whose time has come: `apply` decides, by a time that the majority has confirmed.
struct PolicyEnforcer: LeaderTask {
    /// Proposed at a time.
    private static let commandsMax = 200
    private static let pause = Swift.Duration.seconds(1)
    /// Deleted parameters are remembered for two days, so they need no look every second.
    private static let roundsPerForgetting = 60

    let logger: Logger

    func run(with state: StateHandle) async {
        for round in 0... {
            let (store, now) = (state.store, state.now)
            var applied = 0
            do {
                let commands = try await blocking { try Self.commands(in: store, at: now, forgets: round.isMultiple(of: Self.roundsPerForgetting)) }
                applied = await state.propose(all: commands, at: now)
            } catch {
                logger.warning("the policies of parameters cannot be read", metadata: ["error": "\(error)"])
                await state.rest(Self.pause * 60)
            }
            // Until queries see the changes, the next round would find the same parameters.
            if applied > 0 { await state.waitUntilVisibleOrStalled() }
            if applied < Self.commandsMax { await state.rest(Self.pause) }
            if Task.isCancelled { return }
        }
    }

    static func commands(in store: StateStore, at now: Timestamp, forgets: Bool) throws -> [(account: AccountID, command: Command)] {
        let hold = try store.deletionHold(at: now)
        let due = try store.withIndex(PolicyGroup.self) { index, txn in
            let entries = index.entries(of: .pending, before: now).filter { entry in
                guard let hold, let expiration = index.time(of: entry.key, in: .expiration) else { return true }
                return expiration > hold.through
            }
            return try entries.prefix(commandsMax).compactMap { try store.parameter(at: $0.key.span.bytes, in: txn)?.id }
        }
        let removed = forgets ? try store.expiredRemovals(of: ChangedParameter.self, by: now, limit: commandsMax) : []
        return due.map { ($0.account, .parameters(.enforcePolicies($0))) } + removed.map { ($0.id.account, .parameters(.forgetRemovals)) }
    }
}
