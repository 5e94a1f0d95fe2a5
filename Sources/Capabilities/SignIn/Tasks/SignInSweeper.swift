internal import LMDB
internal import Logging
internal import State

/// Proposes the removal of expired sessions and codes; `apply` checks the expiry again. Correctness does not depend on
/// how soon it runs.
struct SignInSweeper: LeaderTask {
    private static let rowsPerSweepMax = 500

    let logger: Logger

    func run(with state: StateHandle) async {
        while !Task.isCancelled {
            if await sweep(with: state) < Self.rowsPerSweepMax { await state.sleep(.seconds(60)) }
        }
    }

    /// - Returns: How many rows were removed.
    func sweep(with state: StateHandle) async -> Int {
        do {
            let now = state.now
            let keys = try state.store.withIndex(ExpiringRows.self) { index, _ in
                index.entries(of: ExpiringRows(), before: now).prefix(Self.rowsPerSweepMax).map(\.key)
            }
            guard !keys.isEmpty else { return 0 }
            return (try? await state.proposeAndWait(Command(SignInCommand.removeExpiredRows(keys)))) == .done
                ? keys.count : 0
        } catch {
            logger.warning("expired sign-in sessions cannot be listed", metadata: ["error": "\(error)"])
            return 0
        }
    }
}

private struct ExpiringRows: RowGroup {
    static var table: TableDescription { .signIn }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        try store.expiry(ofSignInRow: key, in: txn).map { [Self(): $0] } ?? [:]
    }
}
