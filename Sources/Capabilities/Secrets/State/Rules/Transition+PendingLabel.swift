internal import LMDB
internal import State

/// The versions that have AWSCURRENT and AWSPENDING.
struct RotationLabels {
    let current: VersionID?
    let pending: VersionID
}

extension SecretRecord {
    /// Nil if no version has AWSPENDING, as in most secrets.
    var rotationLabels: RotationLabels? {
        holder(of: .pending).map { RotationLabels(current: version(labelled: .current)?.id, pending: versions[$0].id) }
    }
}

extension Transition {
    /// Lets the observers decide about AWSPENDING if a command has moved AWSCURRENT.
    func adjustPendingLabel(
        of record: inout SecretRecord, since oldLabels: RotationLabels?, in txn: borrowing WriteTransaction
    ) throws {
        guard let oldLabels, record.version(labelled: .current)?.id != oldLabels.current else { return }
        for observer in store.secrets.observers {
            try observer.adjustPendingLabel(of: &record, formerHolder: oldLabels.pending, in: self, txn)
        }
    }
}
