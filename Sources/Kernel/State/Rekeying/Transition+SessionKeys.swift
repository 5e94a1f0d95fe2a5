import Keyring
import LMDB

/// Updates ``SessionKeys`` during a round of ``Rekeying``. Nothing changes unless an operator has requested a new key.
extension Transition {
    mutating func requestSessionKey(after state: Rekeying, endsSessions: Bool, in txn: inout WriteTransaction) throws {
        var keys = try store.sessionKeys(in: txn)
        keys.requestNewKey(afterTerm: state.newestTerm, endsSessions: endsSessions)
        try put(keys, in: &txn)
        guard endsSessions else { return }
        // Revokes unused tokens too: the state holds enough of a join token to use it, so anyone with a snapshot could
        // join and obtain the new keys.
        try revokeUnusedTokens(in: &txn)
    }

    /// Called when a phase has ended, at which point rows are sealed under the round's new keys.
    mutating func advanceSessionKeys(after phase: Rekeying.Phase, term: UInt32, in txn: inout WriteTransaction) throws {
        let previousKeys = try store.sessionKeys(in: txn)
        var keys = previousKeys
        if phase == .spreading { keys.introduceKey(seed: try store.keyring.sessionSeed(term: term), of: term) }
        if phase == .rewrapping { keys.switchToNextKey(at: mutation.at) }
        if keys != previousKeys { try put(keys, in: &txn) }
        if keys.current != previousKeys.current {
            recordSystemEvent(KernelAuditAction.sessionKeyReplaced, ["sessionsEnded": "\(keys.retired.isEmpty)"])
        }
    }
}
