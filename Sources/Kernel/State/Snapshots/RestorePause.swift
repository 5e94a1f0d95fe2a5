package import ByteCodec
package import LMDB

/// A restored cluster runs no function and performs no scheduled deletion until its operator resumes it. The original
/// may still be running, and the purpose of the restore may be to recover exactly what is overdue for deletion.
///
/// The pause is one row of the table `cluster`. It also begins when a paired region rejects the cluster; see
/// ``ClusterTimeline``. `apply` does not enforce it: the leader proposes nothing, and no node hands an invocation to a
/// runner.
package struct RestorePause: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("rotationsPaused".utf8)
    private static let format: UInt8 = 1

    init() {}
    package init(from reader: inout ByteReader) throws(DecodingFailure) { try reader.expect(Self.format) }
    package func write(to bytes: inout [UInt8]) { bytes.write(Self.format) }
}

/// When the last ``RestorePause`` ended.
package struct RestorePauseEnd: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("resumedAt".utf8)

    let time: Timestamp

    init(time: Timestamp) { self.time = time }
    package init(from reader: inout ByteReader) throws(DecodingFailure) { time = try reader.read() }
    package func write(to bytes: inout [UInt8]) { bytes.write(time) }
}

/// The scheduled deletions that must wait: all while ``ClusterPermissions/delete`` is held, and after a resume those
/// that were overdue.
package struct DeletionHold: Sendable {
    /// The extra days that overdue deletions wait after the operator resumes.
    package static let days = 7

    /// Deletions scheduled at or before this time are held.
    package let holdsDeletionsDueBy: Timestamp
    /// When the hold ends; nil until the operator resumes.
    package let endsAt: Timestamp?
}

/// A resource that would have been deleted if there were no ``DeletionHold``.
package struct OverdueDeletion: Codable, Sendable {
    /// Lists up to `limit` of one capability's resources whose deletion date is at or before the given time.
    package typealias Lister = @Sendable (StateStore, Timestamp, _ limit: Int) throws -> [OverdueDeletion]

    package enum Kind: String, Codable, Sendable { case secret, parameter, key }

    package let kind: Kind
    package let arn: String

    package init(_ kind: Kind, arn: String) {
        self.kind = kind
        self.arn = arn
    }
}

extension StateStore {
    func hasRestorePause(in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try contains(RestorePause.key, in: txn)
    }

    /// Returns the current hold; nil if all due deletions may proceed.
    package func deletionHold(at now: Timestamp) throws -> DeletionHold? {
        guard try permissions(at: now).delete.isAllowed else {
            return DeletionHold(holdsDeletionsDueBy: now, endsAt: nil)
        }
        return try environment.read { txn in
            guard let resumedAt = try get(RestorePauseEnd.key, in: txn)?.time else { return nil }
            let end = resumedAt.adding(days: DeletionHold.days)
            return now < end ? DeletionHold(holdsDeletionsDueBy: resumedAt, endsAt: end) : nil
        }
    }

    /// - Parameter limit: The maximum number of results per capability.
    package func deletions(heldBy hold: DeletionHold, limit: Int = .max) throws -> [OverdueDeletion] {
        try schema.overdueDeletionListers.flatMap { try $0(self, hold.holdsDeletionsDueBy, limit) }
    }
}

extension Transition {
    /// Also declares the succession, unless the cluster was rejected or superseded since the operator last did so.
    /// Refused while the operator has yet to accept a ``RevertRecord``.
    package mutating func endRestorePause(in txn: inout WriteTransaction) throws {
        if mutation.level >= .v0_11 {
            let timeline = try store.timeline(in: txn)
            guard timeline.rejectedBy == nil, timeline.role != .superseded else {
                throw StoreFailure.refusal(TimelineFailure())
            }
            if let revert = try store.revert(in: txn) {
                guard revert.isAccepted else { throw StoreFailure.expired }
                try delete(RevertRecord.key, in: &txn)
                try forgetRecoveryLoss(in: &txn)
            }
            try declareSuccession(in: &txn)
        }
        if mutation.level >= .v0_10, try store.hasRestorePause(in: txn) {
            try put(RestorePauseEnd(time: mutation.latestTime), in: &txn)
        }
        try delete(RestorePause.key, in: &txn)
    }
}
