internal import ByteCodec
package import LMDB

/// A restored cluster runs no function and performs no scheduled deletion until its operator resumes it. The original
/// may still be running, and the purpose of the restore may be to recover exactly what is overdue for deletion.
///
/// The pause is one row of the table `cluster`. It also begins when a paired region rejects the cluster; see
/// ``ClusterTimeline``. `apply` does not enforce it: the leader proposes nothing, and no node hands an invocation to a
/// runner.
enum RestorePause {
    static let key = ShortBytes { $0.write(raw: "rotationsPaused".utf8.span.bytes) }
    /// The row's content, which is only its format number.
    static let row: [UInt8] = [1]
    /// The key of the row that stores when the last pause ended.
    static let resumedKey = ShortBytes { $0.write(raw: "resumedAt".utf8.span.bytes) }
}

extension FileReader {
    /// Reads the pause from a state file that cannot be opened.
    ///
    /// - Throws: `FileDamage` if the pause's table is damaged.
    package func areRotationsPaused() throws -> Bool {
        let pauseKey = RestorePause.key
        var isPaused = false
        try forEachRow(of: TableDescription.cluster.name) { key, _ in
            if key.array == pauseKey.span.bytes.array { isPaused = true }
        }
        return isPaused
    }
}

/// The scheduled deletions that must wait after a restore.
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
    package func areRotationsPaused() throws -> Bool { try environment.read { txn in try areRotationsPaused(in: txn) } }

    package func areRotationsPaused(in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        let key = RestorePause.key
        return try tables.cluster.raw.contains(key.span.bytes, in: txn)
    }

    /// Returns the current hold; nil if all due deletions may proceed.
    package func postRestoreDeletionHold(at now: Timestamp) throws -> DeletionHold? {
        try environment.read { txn in
            guard try !areRotationsPaused(in: txn) else { return DeletionHold(holdsDeletionsDueBy: now, endsAt: nil) }
            let key = RestorePause.resumedKey
            guard let row = try open(tables.cluster, key: key.span.bytes, in: txn) else { return nil }
            let resumedAt = try decode(tables.cluster) {
                try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try reader.timestamp() }
            }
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
    /// Also declares the succession, unless a region has rejected the cluster since the operator last did so.
    package mutating func endRestorePause(in txn: inout WriteTransaction) throws {
        if mutation.level >= .v0_11 {
            guard try store.timeline(in: txn).rejectedBy == nil else { throw StoreFailure.refusal(TimelineFailure()) }
            try declareSuccession(in: &txn)
        }
        let key = RestorePause.key
        let resumedKey = RestorePause.resumedKey
        let time = mutation.at
        if mutation.level >= .v0_10, try store.areRotationsPaused(in: txn) {
            try seal(tables.cluster, key: resumedKey.span.bytes, in: &txn) { $0.write(time) }
        }
        try delete(tables.cluster, key: key.span.bytes, in: &txn)
    }
}
