package import ByteCodec
internal import LMDB

/// A ``TimelineCommand`` that changes the ``RecoveryRecord``. Without a record, only the first has an effect.
package enum RecoveryChange: Equatable, Sendable {
    case begin(RecoveryRecord)
    /// The former backup has nothing newer in its files up to this time.
    case recordComparison(until: Timestamp)
    /// Makes the cluster a reverted one, even if it is a copy.
    case recordLoss(RevertRecord.Evidence)
    /// Records the operator's word that the former backup is lost.
    case giveUpBackup
    /// The former backup has later files, which could not be compared.
    case reopenComparison
}

extension RecoveryChange: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .begin(try reader.read())
        case 2: self = .recordComparison(until: try reader.read())
        case 3: self = .recordLoss(try reader.read())
        case 4: self = .giveUpBackup
        case 5: self = .reopenComparison
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .begin(let record): bytes += [1] + record.encoded
        case .recordComparison(let time): bytes += [2] + time.encoded
        case .recordLoss(let evidence): bytes += [3] + evidence.encoded
        case .giveUpBackup: bytes += [4]
        case .reopenComparison: bytes += [5]
        }
    }
}

extension Command {
    package static func recovery(_ change: RecoveryChange) -> Command { Command(TimelineCommand.recovery(change)) }
}

extension Transition {
    mutating func execute(_ change: RecoveryChange, in txn: inout WriteTransaction) throws {
        if case .begin(let record) = change { try put(record, in: &txn) }
        guard var record = try store.recoveryRecord(in: txn) else { return }
        switch change {
        case .begin: return
        case .recordComparison(let time): record.backup?.comparedUntil = time
        case .recordLoss(let evidence):
            guard try store.timeline(in: txn).role != .superseded else { return }
            try recordRevert(evidence, sharedIndex: record.committedIndex, evenInCopy: true, in: &txn)
            record.hasFoundLoss = true
            if case .backup = evidence { record.backup = nil }
        case .giveUpBackup: record.backup = nil
        case .reopenComparison: record.backup?.comparedUntil = nil
        }
        try put(record, in: &txn)
    }

    /// Keeps a later revert from being explained by this recovery.
    mutating func forgetRecoveryLoss(in txn: inout WriteTransaction) throws {
        guard var record = try store.recoveryRecord(in: txn), record.hasFoundLoss else { return }
        record.hasFoundLoss = false
        try put(record, in: &txn)
    }
}
