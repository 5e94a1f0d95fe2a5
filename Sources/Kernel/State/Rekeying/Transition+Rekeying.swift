import ByteCodec
import Keyring
package import LMDB
import Raft

/// Applies the phases of ``Rekeying``, and handles commands that were built under old keys.
extension Transition {
    mutating func execute(_ command: RekeyCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var state = try store.rekeying(in: txn)
        switch command {
        case .requestRotation: state.requestRotation(at: index)
        case .requestWithSessionKey(let endsSessions):
            state.requestRotation(at: index)
            try requestSessionKey(after: state, endsSessions: endsSessions, in: &txn)
        case .reserveKeyTerm(let term):
            guard state.reserveKeyTerm(term, at: index) else { throw StoreFailure.expired }
        case .sweep(let table):
            guard let cursor = state.sweepCursor, cursor.table == table, state.undecryptableRow == nil else {
                throw StoreFailure.expired
            }
            (state.sweepCursor, state.undecryptableRow) = try sweep(from: cursor, in: &txn)
            if let obstacle = state.undecryptableRow {
                recordSystemEvent(KernelAuditAction.keyRotationStopped, error: "\(obstacle) does not open")
            }
        case .advancePhase(let since, let nextNode):
            let endedPhase = state.phase
            let isCurrent = try store.clusterRecord(in: txn)?.nextNodeID == nextNode && since == state.phaseStartIndex
            guard isCurrent, state.advancePhase(at: index, time: mutation.at) else { throw StoreFailure.expired }
            if endedPhase == .spreading {
                useKeys(of: state.newestTerm)
                recordSystemEvent(KernelAuditAction.newKeysInUse, ["term": "\(state.newestTerm)"])
            }
            try advanceSessionKeys(after: endedPhase, term: state.newestTerm, in: &txn)
            if endedPhase == .forgetting {
                recordSystemEvent(KernelAuditAction.oldKeysDestroyed, ["term": "\(state.newestTerm)"])
            }
        }
        try put(state, in: &txn)
        return .done
    }

    /// Requests a key rotation, for data that must be erased permanently: a deleted row lingers in the log and in free
    /// pages, encrypted under the current keys.
    package mutating func requestKeyRotation(in txn: inout WriteTransaction) throws {
        _ = try execute(RekeyCommand.requestRotation, in: &txn)
    }

    /// Called before a command is applied. Returns the position that the sweep must rewind to if the command succeeds;
    /// nil unless the command writes keys wrapped under an old term to a row that the sweep has already passed.
    ///
    /// - Throws: ``StoreFailure/accessChanged`` if that term is retired, so that the command must be rebuilt.
    func sweepRewindTarget(in txn: borrowing WriteTransaction) throws -> SweepCursor? {
        guard position.keyTerm > 1 else { return nil }
        let outdatedKeys = mutation.command.value.wrappedKeys(of: mutation.account).filter {
            $0.term < position.keyTerm
        }
        guard let earliestPosition = outdatedKeys.map(\.sweepPosition).min(by: { $0.precedes($1) }) else { return nil }
        let state = try store.rekeying(in: txn)
        guard outdatedKeys.allSatisfy({ $0.term >= state.oldestTerm }) else { throw StoreFailure.accessChanged }
        return state.sweepCursor.map(earliestPosition.precedes) ?? true ? earliestPosition : nil
    }

    mutating func rewindSweep(to cursor: SweepCursor, in txn: inout WriteTransaction) throws {
        var state = try store.rekeying(in: txn)
        state.sweepCursor = cursor
        try put(state, in: &txn)
    }
}
