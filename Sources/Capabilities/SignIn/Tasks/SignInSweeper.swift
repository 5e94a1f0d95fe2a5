internal import LMDB
internal import Logging
internal import State

/// Proposes the removal of expired sessions and codes; `apply` checks the expiry again. Correctness does not depend on
/// how soon it runs.
struct SignInSweeper: LeaderTask {
    private static let rowsPerSweepMax = 500

    let logger: Logger

    func run(with state: StateHandle) async {
        await PeriodicTask("remove expired sign-in sessions", state, logger).run {
            try await sweep(with: state) < Self.rowsPerSweepMax ? .seconds(60) : .zero
        }
    }

    /// - Returns: How many rows were removed.
    func sweep(with state: StateHandle) async throws -> Int {
        let now = state.now
        // A revoked session would work again when the clocks return.
        guard try state.store.permissions(at: now).pruneByAge.isAllowed else { return 0 }
        let keys = try state.store.withIndex(ExpiringRows.self) { index, _ in
            index.entries(of: ExpiringRows(), before: now).prefix(Self.rowsPerSweepMax).map(\.key)
        }
        guard !keys.isEmpty else { return 0 }
        try await state.proposeAndWait(Command(SignInCommand.removeExpiredRows(keys))).throwIfRefused()
        return keys.count
    }
}

private struct ExpiringRows: RowGroup {
    static var table: TableDescription { .signIn }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        try store.signIn.expiry(ofRow: key, in: txn).map { [Self(): $0] } ?? [:]
    }
}
