package import Raft

/// The progress of a rotation of the cluster's keys. It holds no keys; nodes exchange those over their peer links.
///
/// A phase ends once every member has stored it durably and done its part, so no node ever encounters data that it has
/// no key for.
///
/// The new session key verifies from `rewrapping` on, and signs from `retiring` on, when every node has it. If the
/// rotation ends sessions, it is the only session key from `rewrapping` on.
package struct Rekeying: Equatable, Sendable {
    /// The case names appear in logs and in the operator's reports, so they must not change.
    package enum Phase: UInt8, CaseIterable, Sendable {
        case idle = 0
        /// A rotation was requested. The leader reserves a key term and generates its keys.
        case asked
        /// Each member fetches the keys of ``Rekeying/newestTerm``.
        case spreading
        /// The new keys are in use, and a sweep rewraps the state under them. Each member finishes its proposals that
        /// use old keys.
        case rewrapping
        /// `apply` no longer accepts anything under old keys. Each member applies the last entries that need them.
        case retiring
        /// Each member compacts those entries out of its log, so that a joining node gets a snapshot instead.
        case cutting
        /// Each member destroys the old keys.
        case forgetting
    }

    package var phase = Phase.idle
    /// The log index at which the phase began. Commands and members use it to identify the phase.
    package var phaseStartIndex: UInt64 = 0
    /// The last term that was reserved. Keys are generated once per term, so two nodes with the same term have the same
    /// keys.
    package var newestTerm: UInt32 = 1
    /// Keys of earlier terms are retired.
    package var oldestTerm: UInt32 = 1
    /// Members do not retain log entries up to this index for other nodes.
    package var logCompactionIndex: UInt64 = 0
    /// The position at which the sweep continues; nil if it has nothing left to do.
    package var sweepCursor: SweepCursor?
    /// Describes the data that the sweep cannot decrypt. The sweep pauses until a rotation is requested again, and the
    /// old keys stay.
    package var undecryptableRow: String?
    /// Whether another rotation was requested after this round's keys were generated.
    package var isRequestedAgain = false
    package var finishedAt: Timestamp?

    package init() {}

    /// Whether a node that has stored this state durably may destroy the keys before ``oldestTerm``.
    package var canDestroyOldKeys: Bool { phase != .retiring && phase != .cutting }

    mutating func requestRotation(at index: UInt64) {
        undecryptableRow = nil
        if phase == .idle { enter(.asked, at: index) }
        isRequestedAgain = phase != .asked
    }

    /// - Returns: False if that term cannot be reserved now.
    mutating func reserveKeyTerm(_ term: UInt32, at index: UInt64) -> Bool {
        guard phase == .asked || phase == .spreading, term > newestTerm else { return false }
        newestTerm = term
        isRequestedAgain = false
        enter(.spreading, at: index)
        return true
    }

    /// - Returns: False if the current phase does not end by the members' confirmation, or cannot end yet.
    mutating func advancePhase(at index: UInt64, time: Timestamp) -> Bool {
        switch phase {
        case .idle, .asked: return false
        case .spreading:
            sweepCursor = .start
            enter(.rewrapping, at: index)
        case .rewrapping:
            guard sweepCursor == nil else { return false }
            oldestTerm = newestTerm
            enter(.retiring, at: index)
        case .retiring:
            logCompactionIndex = phaseStartIndex
            enter(.cutting, at: index)
        case .cutting: enter(.forgetting, at: index)
        case .forgetting:
            finishedAt = time
            enter(isRequestedAgain ? .asked : .idle, at: index)
            isRequestedAgain = false
        }
        return true
    }

    private mutating func enter(_ nextPhase: Phase, at index: UInt64) {
        phase = nextPhase
        phaseStartIndex = index
    }
}

/// Advances ``Rekeying``. A command that no longer matches the state is refused with ``StoreFailure/expired``.
package enum RekeyCommand: Equatable, Sendable {
    /// Requests a rotation.
    case requestRotation
    /// Requests a rotation that also replaces the key of session tokens; see ``SessionKeys``.
    case requestWithSessionKey(endsSessions: Bool)
    /// Reserves a key term. Only the proposer whose reservation succeeds generates the term's keys.
    case reserveKeyTerm(term: UInt32)
    /// Rewraps the next rows of that table.
    case sweep(SweptTable)
    /// All members have completed the phase that began at the log index `from`. Valid only if no node has joined since
    /// the members were counted: `nextNode` must still be the registry's next node ID.
    case advancePhase(from: UInt64, nextNode: NodeID)
}
