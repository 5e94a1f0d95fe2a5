import ByteCodec
import Keyring
package import LMDB
import Raft

/// Applies the phases of ``Rekeying``, and handles commands that were built under old keys.
extension Transition {
    mutating func execute(_ command: RekeyCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var state = try store.rekeying(in: txn)
        switch command {
        case .request: state.request(at: index)
        case .requestWithSessionKey(let endsSessions):
            state.request(at: index)
            try requestSessionKey(after: state, endsSessions: endsSessions, in: &txn)
        case .reserve(let term):
            guard state.reserve(term, at: index) else { throw StoreFailure.expired }
        case .sweep(let table):
            guard let place = state.sweep, place.table == table, state.obstacle == nil else {
                throw StoreFailure.expired
            }
            (state.sweep, state.obstacle) = try sweep(from: place, in: &txn)
            if let obstacle = state.obstacle {
                recordSystemEvent("KeyRotationStopped", error: "\(obstacle) does not open")
            }
        case .advance(let since, let nextNode):
            let ended = state.phase
            let isCurrent = try store.clusterRecord(in: txn)?.nextNodeID == nextNode && since == state.since
            guard isCurrent, state.advance(at: index, time: mutation.at) else { throw StoreFailure.expired }
            if ended == .spreading {
                useKeys(of: state.newestTerm)
                recordSystemEvent("NewKeysInUse", ["term": "\(state.newestTerm)"])
            }
            try advanceSessionKeys(after: ended, term: state.newestTerm, in: &txn)
            if ended == .forgetting { recordSystemEvent("OldKeysDestroyed", ["term": "\(state.newestTerm)"]) }
        }
        try save(state, in: &txn)
        return .done
    }

    /// Requests a key rotation, for data that must be erased permanently: a deleted row lingers in the log and in free
    /// pages, encrypted under the current keys.
    package mutating func requestKeyRotation(in txn: inout WriteTransaction) throws {
        _ = try execute(RekeyCommand.request, in: &txn)
    }

    /// Called before a command is applied. Returns the position that the sweep must rewind to if the command succeeds;
    /// nil unless the command writes keys wrapped under an old term to a row that the sweep has already passed.
    ///
    /// - Throws: ``StoreFailure/accessChanged`` if that term is retired, so that the command must be rebuilt.
    func sweepRewindTarget(in txn: borrowing WriteTransaction) throws -> SweepCursor? {
        guard position.keyTerm > 1 else { return nil }
        let old = mutation.command.value.wrappedKeys(of: mutation.account).filter { $0.term < position.keyTerm }
        guard let first = old.map(\.sweepPosition).min(by: { $0.precedes($1) }) else { return nil }
        let state = try store.rekeying(in: txn)
        guard old.allSatisfy({ $0.term >= state.oldestTerm }) else { throw StoreFailure.accessChanged }
        return state.sweep.map(first.precedes) ?? true ? first : nil
    }

    mutating func rewindSweep(to cursor: SweepCursor, in txn: inout WriteTransaction) throws {
        var state = try store.rekeying(in: txn)
        state.sweep = cursor
        try save(state, in: &txn)
    }

    private mutating func save(_ state: Rekeying, in txn: inout WriteTransaction) throws {
        try seal(tables.cluster, key: StateKeys.rekeying.span.bytes, in: &txn) { state.encode(to: &$0) }
    }
}
