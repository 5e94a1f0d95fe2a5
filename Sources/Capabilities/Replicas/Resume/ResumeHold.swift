package import ByteCodec
package import Crypto
package import LMDB
package import State

/// Why a region that a restore has paused is still paused. The region may have changes that the backup lacks, so it
/// gets no delivery until a comparison has shown that nothing is lost, or only what the operator has accepted.
///
/// Sealed, in the table `regions`. Since ``FeatureLevel/v0_11``.
package enum ResumeHold: Equatable, Sendable {
    /// What happens to the changes that only the region has. Raw values are stored, and are never reused.
    package enum Policy: UInt8, Sendable {
        case takeNewer = 1
        case keepRestored = 2
        /// Like `keepRestored`, but an item that only the region has is no loss, since it stays there.
        case leaveOrphans = 3
    }

    /// - `problem`: Why an approval has ended, as a sentence; nil if there was none.
    case awaitingOperator(problem: String?)
    /// The leader compares again, takes what the policy says, and resumes the region.
    ///
    /// - `losses`: The digest of the losses that the operator has accepted.
    case approved(Policy, losses: Digest)

    /// The hold that `conclave cluster recover` gives each region. It ends by itself if nothing is lost.
    static let afterRecovery = ResumeHold.approved(.keepRestored, losses: [Difference]().digest)

    package var isApproved: Bool { if case .approved = self { true } else { false } }
}

extension ResumeHold: RegionRow {
    package static let prefix: [UInt8] = [54]

    static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .awaitingOperator(problem: try reader.optionalText(max: 8_192))
        case 2: self = .approved(try reader.enumCase(), losses: try reader.digest())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .awaitingOperator(let problem):
            bytes.write(UInt8(1))
            bytes.write(optional: problem)
        case .approved(let policy, let losses):
            bytes.write(UInt8(2))
            bytes.write(policy.rawValue)
            bytes.write(losses)
        }
    }
}

extension RecoveryQueries {
    /// Returns nil if the region is not paused, or only by `conclave region pause`.
    package func resumeHold(of region: String) throws -> ResumeHold? {
        try store.environment.read { txn in try resumeHold(of: region, in: txn) }
    }

    package func resumeHold(of region: String, in txn: borrowing some Transaction & ~Copyable) throws -> ResumeHold? {
        guard let record = try store.replicas.region(region, in: txn), record.isPaused else { return nil }
        let timeline = try store.timeline(in: txn)
        // Ignores the row in a copy, since it may be an approval that was given to the original.
        guard timeline.isActive else { return .awaitingOperator(problem: nil) }
        if let hold = try store.get(ResumeHold.key(of: region), in: txn) { return hold }
        // A succession below `FeatureLevel.v0_11` stores no hold. A fork resets the history ID until a delivery.
        return timeline.parent != nil && record.remoteHistoryID == 0 ? .awaitingOperator(problem: nil) : nil
    }

    /// Returns the regions that have not been compared since `conclave cluster recover`.
    package func regionsUncomparedSinceRecovery() throws -> [String] {
        guard try store.recoveryRecord()?.isSalvage == false else { return [] }
        return try store.replicas.regions().map(\.region.name).filter { try resumeHold(of: $0) == .afterRecovery }
    }

    func wasKeyCreatedDuringHold(_ keyID: String, of account: AccountID, in txn: borrowing ReadTransaction) throws
        -> Bool
    {
        try store.get(KeyCreatedDuringHold.key(of: keyID, in: account), in: txn)?.value == store.timeline(in: txn).id
    }
}

extension Transition {
    /// Does nothing unless the region is paused.
    package mutating func save(_ hold: ResumeHold, of region: String, in txn: inout WriteTransaction) throws {
        guard try requireRegion(region, in: txn).isPaused else { return }
        try put(hold, at: ResumeHold.key(of: region), in: &txn)
    }

    /// Resumes the region, unless its approval has been withdrawn or replaced.
    package mutating func release(_ hold: ResumeHold, of region: String, in txn: inout WriteTransaction) throws {
        var record = try requireRegion(region, in: txn)
        guard hold.isApproved, try store.recovery.resumeHold(of: region, in: txn) == hold else { return }
        record.isPaused = false
        try save(record, in: &txn)
        try removeResumeHold(of: region, in: &txn)
    }

    /// Records a new access key while a region is held, so that no plan mistakes it for one that the region has deleted.
    mutating func recordKeyCreation(_ keyID: String, in txn: inout WriteTransaction) throws {
        let timeline = try store.timeline(in: txn).id
        for record in try store.replicas.regions(in: txn)
        where try store.recovery.resumeHold(of: record.region.name, in: txn) != nil {
            let key = KeyCreatedDuringHold.key(of: keyID, in: mutation.account)
            return try put(KeyCreatedDuringHold(value: timeline), at: key, in: &txn)
        }
    }

    /// Removes all ``RecoveryMark``s and records of new keys with the last hold.
    mutating func removeResumeHold(of region: String, in txn: inout WriteTransaction) throws {
        try delete(ResumeHold.key(of: region), in: &txn)
        guard try store.rows(ResumeHold.all, in: txn).isEmpty else { return }
        try deleteAll(RecoveryMark.all, in: &txn)
        try deleteAll(KeyCreatedDuringHold.all, in: &txn)
    }
}
