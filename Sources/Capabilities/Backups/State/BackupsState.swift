internal import ByteCodec
internal import LMDB
internal import Raft
internal import Seals
internal import State

/// Declares the backups' part of the replicated state: one row in the table `cluster`.
enum BackupsState {
    static let description = StateDescription(commands: [BackupCommand.self], observers: [BackupsObserver()])
}

extension StateKeys {
    /// The key of the ``BackupRecord``.
    static let backups = ShortBytes { $0.write(raw: "backups".utf8.span.bytes) }
}

private struct BackupsObserver: SealObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        switch event {
        // Drop the schedule after a restore, because the original cluster may still be running it.
        case .restored: try transition.delete(transition.tables.cluster, key: StateKeys.backups.span.bytes, in: &txn)
        case .accountWillChange, .accountChanged, .unusedTokensRevoked, .refounded: break
        }
    }

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) {}

    func sealsWereReported(by node: NodeID, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        try transition.removeRootSeal(of: node, in: &txn)
    }
}
