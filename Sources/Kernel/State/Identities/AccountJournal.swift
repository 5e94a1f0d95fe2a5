import Synchronization

/// Tracks which rows of each account this node has written recently, so that a cache of the account reloads only those.
///
/// The journal is in memory, not part of the replicated state. It holds only row names, so an extra name is harmless;
/// that happens when a transaction is not committed yet, or is applied twice. If the journal has a gap (after a start,
/// a snapshot, a rotation of the cluster's keys, or very many changes), it reports that, and the reader loads the whole
/// account.
///
/// Written by the apply thread; thread-safe.
package final class AccountJournal: Sendable {
    /// Maximum rows remembered per account. Beyond it, the older half is dropped.
    static let rowCountMax = 4_096

    /// Identifies a row of the table `identities`. Capabilities identify their rows with types of their own.
    struct IdentityRow: Hashable, Sendable {
        let key: [UInt8]
    }

    /// Counts the log entries that were refused because the account had changed since they were proposed.
    package struct Conflicts: Equatable, Sendable {
        /// Refused changes of the account itself.
        package var accountChangeCount = 0
        /// Refused writes to the account's resources.
        package var resourceWriteCount = 0

        package init() {}
    }

    private struct History {
        var rows: [(index: UInt64, row: any Hashable & Sendable)] = []
        /// `rows` is complete between `oldestRevision` and `newestRevision`.
        var oldestRevision: UInt64 = 0
        var newestRevision: UInt64 = 0
        var conflicts = Conflicts()
    }

    private let historyByAccount = Mutex<[AccountID: History]>([:])

    /// Records that the log entry at `index` writes or deletes a row. A call of ``recordRevision(_:after:of:)`` must
    /// follow.
    package func recordChange(_ row: some Hashable & Sendable, of account: AccountID, at index: UInt64) {
        update(account) { history in
            history.rows.append((index, row))
            guard history.rows.count > Self.rowCountMax else { return }
            let count = Self.rowCountMax / 2
            history.oldestRevision = history.rows.prefix(count).reduce(history.oldestRevision) { max($0, $1.index) }
            history.rows.removeFirst(count)
        }
    }

    func recordRevision(_ revision: UInt64, after previous: UInt64, of account: AccountID) {
        update(account) { history in
            // The journal missed the previous revision, so it has a gap up to there.
            if previous > history.newestRevision { history.oldestRevision = max(history.oldestRevision, previous) }
            history.newestRevision = max(history.newestRevision, revision)
        }
    }

    /// Returns a superset of the rows of one type that differ between two revisions; nil if the journal does not cover
    /// that range.
    package func rows<Row: Hashable & Sendable>(
        _: Row.Type, of account: AccountID, after oldRevision: UInt64, through newRevision: UInt64
    ) -> Set<Row>? {
        guard oldRevision != newRevision else { return [] }
        return historyByAccount.withLock { accounts -> Set<Row>? in
            guard let history = accounts[account], history.oldestRevision <= oldRevision, oldRevision < newRevision,
                newRevision <= history.newestRevision
            else {
                return nil
            }
            return Set(history.rows.reversed().prefix(while: { $0.index > oldRevision }).compactMap { $0.row as? Row })
        }
    }

    func recordConflict(in account: AccountID, isAccountChange: Bool) {
        update(account) { history in
            if isAccountChange {
                history.conflicts.accountChangeCount += 1
            } else {
                history.conflicts.resourceWriteCount += 1
            }
        }
    }

    /// Returns the account's conflicts since this node started, regardless of which node proposed the entries.
    package func conflicts(in account: AccountID) -> Conflicts {
        historyByAccount.withLock { $0[account]?.conflicts ?? Conflicts() }
    }

    private func update(_ account: AccountID, _ change: (inout History) -> Void) {
        historyByAccount.withLock { change(&$0[account, default: History()]) }
    }
}
