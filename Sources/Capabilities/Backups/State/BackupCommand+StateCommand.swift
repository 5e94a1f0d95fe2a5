package import AuditRecords
internal import ByteCodec
package import Crypto
package import LMDB
internal import Raft
internal import Seals
package import State

extension State.Command {
    /// Wraps a backup command. It ignores the mutation's account.
    static func backups(_ command: BackupCommand) -> Self { Self(command) }
}

extension BackupCommand: StateCommand {
    package static let tags = [18]

    package func effects(in schema: Schema) -> CommandEffects { .none }
    package var lowDiskExemption: Revocation? { nil }

    /// A save or test restore takes long, and its mutation carries the start time rather than the current time.
    package var requiresConfirmedTime: Bool { false }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        guard case .setSchedule = self else { return nil }
        return transition.fingerprint(ofTerms: try transition.store.backups.record(in: txn).schedule?.encodedTerms)
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        switch self {
        case .setSchedule, .flush, .recordForeignWriter: break
        case .startSeries: transition.recordSystemEvent(BackupsAuditAction.backupSeriesStarted)
        case .succeeded(let work): transition.recordSystemEvent(work.action)
        case .failed(let work, let reason): transition.recordSystemEvent(work.action, error: reason)
        case .registerSeal(let node, _):
            transition.recordSystemEvent(SealsAuditAction.sealRegistered, ["node": "\(node)"])
        }
    }

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension BackupSchedule {
    /// ``encoded`` lacks ``isContinuous``.
    var encodedTerms: [UInt8] { encoded + [isContinuous ? 1 : 0] }
}

extension BackupJob {
    /// The action name in the audit trail.
    fileprivate var action: BackupsAuditAction { self == .save ? .scheduledSnapshot : .snapshotProof }
}
