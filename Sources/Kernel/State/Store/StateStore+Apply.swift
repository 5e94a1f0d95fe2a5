import ByteCodec
package import LMDB
import Requests
import Synchronization

extension StateStore {
    /// Applies one mutation at one log index.
    ///
    /// Deterministic: no clock, no randomness, no I/O other than `txn`, no iteration over hashed collections. The same
    /// mutations at the same indexes produce the same rows, byte for byte, and the same state hash on every machine,
    /// however they are grouped into transactions. A proposal whose ID was applied before changes nothing and gets its
    /// first outcome.
    ///
    /// Queries see the changes when the transaction commits. Call this only on the applier's thread.
    ///
    /// - Parameter index: The entry's log index, above that of the last applied entry.
    /// - Parameter term: The entry's Raft term, not below that of the last applied entry.
    /// - Parameter deferred: Buffers pending audit records for `txn`. Store it before the commit.
    /// - Returns: The outcome for the proposer; ``Outcome/failed(_:)`` if the command's rules refuse it.
    /// - Throws: `LMDBError`, `KeyringError` or ``StoreError``, after which the transaction must be aborted.
    package func apply(
        _ mutation: Mutation, at index: UInt64, term: UInt64, in txn: inout WriteTransaction,
        deferring deferred: DeferredPendingRecords
    ) throws -> Outcome {
        // Rekey commands scan the rows, and retire the keys that the deferred records would be sealed under, so those
        // are stored first.
        if type(of: mutation.command.value) == RekeyCommand.self { try store(deferred, in: &txn) }
        let position = try position(in: txn)
        if mutation.keyTerm < position.keyTerm, mutation.keyTerm < (try rekeying(in: txn).oldestTerm) {
            // Behaves like a node that can no longer decrypt the entry; see `RetiredEntry`.
            try passNoop(at: index, term: term, in: &txn)
            return .failed(.expired)
        }
        var buffers = ApplyBuffers()
        applyBuffers.withLock { swap(&buffers, &$0) }
        var transition = Transition(
            self, mutation, at: index, term: term, from: position, with: consume buffers, deferring: deferred)
        let outcome: Outcome
        switch StateLimits.deduplicationWindow.verdict(
            on: try self.outcome(of: mutation.id, in: txn), basis: mutation.basis, at: index)
        {
        case .duplicate(let firstOutcome):
            saveForReuse(try transition.finish(in: &txn))
            return firstOutcome
        case .expired: outcome = .failed(.expired)
        case .execute: outcome = try transition.execute(in: &txn)
        }
        try transition.storeOutcome(outcome, in: &txn)
        try transition.pruneOutcomes(in: &txn)
        saveForReuse(try transition.finish(in: &txn))
        return outcome
    }

    private func saveForReuse(_ buffers: ApplyBuffers) { applyBuffers.withLock { $0 = buffers } }

    /// Like ``apply(_:at:term:in:deferring:)``, but stores the pending audit records immediately.
    package func apply(_ mutation: Mutation, at index: UInt64, term: UInt64 = 0, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        let deferred = DeferredPendingRecords()
        let outcome = try apply(mutation, at: index, term: term, in: &txn, deferring: deferred)
        try store(deferred, in: &txn)
        return outcome
    }

    /// Returns the remembered outcome of a recently applied proposal.
    private func outcome(of id: ProposalID, in txn: borrowing WriteTransaction) throws -> Outcome? {
        guard let row = try tables.proposals.raw.get(StateKeys.proposal(id).span.bytes, in: txn) else { return nil }
        return try decode(tables.proposals) { try Outcome(decoding: row, schema: schema) }
    }
}

extension Transition {
    /// Runs the command. All checks come before the first change.
    fileprivate mutating func execute(in txn: inout WriteTransaction) throws -> Outcome {
        do {
            try checkNotSuperseded(in: txn)
            try checkAccess(in: txn)
            let rewindTarget = try sweepRewindTarget(in: txn)
            let outcome = try mutation.command.value.apply(in: &self, &txn)
            if let rewindTarget { try rewindSweep(to: rewindTarget, in: &txn) }
            if let origin = mutation.origin { try addPendingRecords(of: origin, for: outcome, in: &txn) }
            return outcome
        } catch let failure as StoreFailure {
            precondition(changeCount == 0, "a command is refused before it changes anything")
            return .failed(failure)
        }
    }

    /// Stores the outcome for retries of the proposal.
    fileprivate mutating func storeOutcome(_ outcome: Outcome, in txn: inout WriteTransaction) throws {
        let id = StateKeys.proposal(mutation.id)
        buffers.encodedRow.removeAll(keepingCapacity: true)
        outcome.encode(to: &buffers.encodedRow)
        let row = buffers.encodedRow
        try put(tables.proposals, key: id.span.bytes, value: row.span.bytes, in: &txn)
        try append(tables.proposalOrder, key: StateKeys.number(index).span.bytes, value: id.span.bytes, in: &txn)
    }

    /// Deletes outcomes that are too old. Works in batches, since each search for them has a cost.
    fileprivate mutating func pruneOutcomes(in txn: inout WriteTransaction) throws {
        guard mutation.level < .v0_3 || index.isMultiple(of: Self.pruneInterval) else { return }
        let pruneUpToIndex = StateLimits.deduplicationWindow.pruneUpToIndex(at: index)
        guard pruneUpToIndex > 0 else { return }
        for (position, id) in try proposals(through: pruneUpToIndex, in: txn) {
            try delete(tables.proposals, key: StateKeys.proposal(id).span.bytes, in: &txn)
            try delete(tables.proposalOrder, key: StateKeys.number(position).span.bytes, in: &txn)
        }
    }

    private static let pruneInterval: UInt64 = 64

    /// Returns the remembered proposals up to a log index, each with its index.
    private func proposals(through lastIndex: UInt64, in txn: borrowing WriteTransaction) throws -> [(
        position: UInt64, id: ProposalID
    )] {
        var oldProposals: [(position: UInt64, id: ProposalID)] = []
        try tables.proposalOrder.raw.forEach(in: txn) { key, id in
            guard id.byteCount == 16, let position = StateKeys.number(decoding: key),
                let high = StateKeys.number(decoding: id.extracting(first: 8)),
                let low = StateKeys.number(decoding: id.extracting(last: 8))
            else { throw StoreError.corrupted(table: tables.proposalOrder.name) }
            guard position <= lastIndex else { return .stop }
            oldProposals.append((position, ProposalID(high: high, low: low)))
            return .continue
        }
        return oldProposals
    }
}
