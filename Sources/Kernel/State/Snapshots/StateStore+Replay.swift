internal import ByteCodec
internal import Keyring
package import LMDB

/// Follows the mutations of a replay. Calls come from one thread at a time, and repeat if a transaction is retried.
package protocol ReplayObserver: Sendable {
    /// - Parameter txn: Shows the state before the mutation.
    func willApply(_ mutation: Mutation, at index: UInt64, in store: StateStore, _ txn: borrowing WriteTransaction)
        throws
    /// - Parameter txn: Shows the state after the mutation.
    func didApply(
        _ mutation: Mutation, at index: UInt64, outcome: Outcome, in store: StateStore,
        _ txn: borrowing WriteTransaction) throws
}

/// Where a replay ends.
package enum ReplayLimit: Equatable, Sendable {
    /// Before the first mutation that is later by its segment's ``CommitTimes``, or else after `lastIndex`.
    case time(Timestamp, lastIndex: UInt64 = .max)
    /// After this log entry.
    case index(UInt64)

    fileprivate var lastIndex: UInt64 {
        switch self {
        case .time(_, let index), .index(let index): index
        }
    }
}

/// Why an authentic segment cannot be replayed.
package struct ReplayFailure: Error {
    /// The segment's position among those that were given.
    package let segmentNumber: Int
    /// Completes a sentence about the segment's file.
    package let reason: String
}

/// Applies the segments of a backup to a restored state that no node uses.
extension StateStore {
    /// LMDB keeps a transaction's pages in memory, and one entry may change hundreds of rows, so transactions are
    /// limited by time.
    private static let replayTransactionDuration = Duration.milliseconds(300)

    private struct ReplayCursor {
        var segmentNumber = 0
        var hasReachedLimit = false
    }

    /// Applies the entries that follow the state's last one, and compares the state with each hash on the way.
    /// Segments may overlap. Nothing is synced, so a state that is to be kept needs `Environment.synchronize`.
    ///
    /// - Returns: Whether the replay ended at `limit`, rather than for lack of entries.
    /// - Throws: ``ReplayFailure``, `LMDBError`, or an error of the observer.
    package func replay(_ segments: [LogSegment], until limit: ReplayLimit, observer: (any ReplayObserver)? = nil)
        throws -> Bool
    {
        var cursor = ReplayCursor()
        while cursor.segmentNumber < segments.count, !cursor.hasReachedLimit {
            cursor = try environment.writeWithoutSync { txn in
                let deferred = DeferredPendingRecords()
                let deadline = ContinuousClock.now + Self.replayTransactionDuration
                var next = cursor
                repeat {
                    try replayNextEntry(of: segments, &next, until: limit, observer, deferring: deferred, in: &txn)
                } while next.segmentNumber < segments.count && !next.hasReachedLimit && .now < deadline
                try store(deferred, in: &txn)
                return next
            }
        }
        return try cursor.hasReachedLimit || limit.lastIndex == committedIndex()
    }

    private func replayNextEntry(
        of segments: [LogSegment], _ cursor: inout ReplayCursor, until limit: ReplayLimit,
        _ observer: (any ReplayObserver)?, deferring deferred: DeferredPendingRecords, in txn: inout WriteTransaction
    ) throws {
        let segment = segments[cursor.segmentNumber]
        let failure = { [cursor] in ReplayFailure(segmentNumber: cursor.segmentNumber, reason: $0) }
        let position = try position(in: txn)
        guard position.appliedIndex < segment.lastIndex else {
            if position.appliedIndex == segment.lastIndex, segment.stateHash ?? position.stateHash != position.stateHash
            {
                throw failure("leads to another state than the cluster had, so it belongs to another history")
            }
            cursor.segmentNumber += 1
            return
        }
        if position.appliedIndex >= limit.lastIndex {
            cursor.hasReachedLimit = true
            return
        }
        let remainingCount = segment.lastIndex - position.appliedIndex
        guard remainingCount <= segment.entries.count else {
            throw failure("does not continue at log entry \(position.appliedIndex + 1)")
        }
        var entry = segment.entries[segment.entries.count - Int(remainingCount)]
        guard entry.term >= position.appliedTerm else { throw failure("belongs to another history") }
        entry.content = try decrypt(entry.content, failure: failure)
        guard case .mutation(let mutation) = entry.content else {
            return _ = try apply(entry, in: &txn, deferring: deferred)
        }
        let times = segment.commitTimes ?? CommitTimes(marks: [])
        if case .time(let time, _) = limit, times.isEntry(entry.index, proposedAt: mutation.timeToConfirm, after: time)
        {
            cursor.hasReachedLimit = true
            return
        }
        try observer?.willApply(mutation, at: entry.index, in: self, txn)
        let outcome: Outcome
        do {
            outcome = try apply(mutation, at: entry.index, term: entry.term, in: &txn, deferring: deferred)
        } catch KeyringError.unknownKey(let reference) {
            throw failure("needs the key '\(reference)', which the given seal does not open")
        }
        try observer?.didApply(mutation, at: entry.index, outcome: outcome, in: self, txn)
    }

    private func decrypt(_ content: Applier.Entry.Content, failure: (String) -> ReplayFailure) throws
        -> Applier.Entry.Content
    {
        let laterRelease = "was written by a later release, so only that can restore it"
        if case .membership(_, let level) = content, level > .newest { throw failure(laterRelease) }
        guard case .sealed(let bytes) = content else { return content }
        do { return .mutation(try openMutation(bytes)) } catch is RetiredEntry {
            return .noop
        } catch KeyringError.unknownKey(let reference) {
            throw failure("needs the key '\(reference)', which the given seal does not open")
        } catch is KeyringError {
            throw failure("has an entry that does not decrypt")
        } catch is DecodingFailure {
            throw failure(laterRelease)
        }
    }
}
