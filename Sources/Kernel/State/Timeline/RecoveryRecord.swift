package import ByteCodec
package import LMDB
package import RecoveryRules

/// Records that the cluster continues from one survivor or a salvage, and what it has yet to compare with
/// (regions.md R35). Since ``FeatureLevel/v0_13``.
package struct RecoveryRecord: Equatable, Sendable {
    /// Where the recovered state has left the former history.
    package struct Fork: Equatable, Sendable {
        package var timeline: TimelineID
        /// The last entry that is certain to be in the former history.
        package var committedIndex: UInt64
        /// The last entry of the recovered state, and its term.
        package var lastIndex: UInt64
        package var lastTerm: UInt64

        package init(timeline: TimelineID, committedIndex: UInt64, lastIndex: UInt64, lastTerm: UInt64) {
            self.timeline = timeline
            self.committedIndex = committedIndex
            self.lastIndex = lastIndex
            self.lastTerm = lastTerm
        }
    }

    /// The backup of the former history, as the recovered state knew it.
    package struct FormerBackup: Equatable, Sendable {
        package var fork: Fork
        /// The start of its series; nil if the state knew of none.
        package var seriesStart: Timestamp?
        /// The time of that series' last snapshot; nil if it had none.
        package var lastSnapshotAt: Timestamp?
        /// The time of the last file that a comparison has covered; nil until one has succeeded.
        package var comparedUntil: Timestamp?

        package init(fork: Fork, seriesStart: Timestamp?, lastSnapshotAt: Timestamp?) {
            self.fork = fork
            self.seriesStart = seriesStart
            self.lastSnapshotAt = lastSnapshotAt
        }
    }

    package var isSalvage: Bool
    package var recoveredAt: Timestamp
    /// See ``Fork/committedIndex``.
    package var committedIndex: UInt64
    /// Nil if there was none, if a ``RevertRecord`` has named it, or if the operator has given it up.
    package var backup: FormerBackup?
    /// Whether the ``RevertRecord`` is a result of this recovery.
    package var hasFoundLoss = false
    /// The survivor's last entry, if that follows ``committedIndex``. Each entry between the two is either in the former
    /// history, or was never acknowledged.
    package var uncommittedEnd: TimelinePosition?

    package init(isSalvage: Bool, recoveredAt: Timestamp, committedIndex: UInt64, backup: FormerBackup?) {
        self.isSalvage = isSalvage
        self.recoveredAt = recoveredAt
        self.committedIndex = committedIndex
        self.backup = backup
    }

    package var cause: RecoveryFacts.Cause { isSalvage ? .salvage : .lostMajority }
    package var isBackupUncompared: Bool { backup != nil && backup?.comparedUntil == nil }
}

extension RecoveryRecord: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("recoveryChecks".utf8)
    private static let format: UInt8 = 1

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            isSalvage: try reader.flag(), recoveredAt: try reader.read(), committedIndex: try reader.number(),
            backup: try reader.read())
        hasFoundLoss = try reader.flag()
        uncommittedEnd = try reader.flag() ? try reader.timelinePosition() : nil
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(isSalvage)
        bytes.write(recoveredAt)
        bytes.write(committedIndex)
        bytes.write(backup)
        bytes.write(hasFoundLoss)
        bytes.write(optional: uncommittedEnd) { $0.write($1) }
    }
}

extension RecoveryRecord.FormerBackup: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let fork = RecoveryRecord.Fork(
            timeline: try reader.read(), committedIndex: try reader.number(), lastIndex: try reader.number(),
            lastTerm: try reader.number())
        self.init(fork: fork, seriesStart: try reader.read(), lastSnapshotAt: try reader.read())
        comparedUntil = try reader.read()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(fork.timeline)
        for number in [fork.committedIndex, fork.lastIndex, fork.lastTerm] { bytes.write(number) }
        for time in [seriesStart, lastSnapshotAt, comparedUntil] { bytes.write(time) }
    }
}

extension StateStore {
    package func recoveryRecord() throws -> RecoveryRecord? { try get(RecoveryRecord.key) }

    package func recoveryRecord(in txn: borrowing some Transaction & ~Copyable) throws -> RecoveryRecord? {
        try get(RecoveryRecord.key, in: txn)
    }
}
