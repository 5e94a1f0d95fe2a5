package import Crypto
internal import Keyring
package import LMDB
package import Requests
import Synchronization

/// The only way in which state changes, and the place where reads learn how far they must look.
///
/// In a node it is the member of the cluster that drives Raft; in tests, a list in memory.
package protocol ReplicatedLog: Sendable {
    /// Puts `mutation` into the log; it is applied on every node, in log order.
    ///
    /// May be called from any thread and does not wait.
    ///
    /// - Parameter completion: Called once, on a thread of the log's: with the outcome once the mutation is durable and applied, or
    ///   with what is known about it otherwise. It must not block.
    func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void)

    /// The same for several that do not depend on each other, so that they can share a write to the disk.
    ///
    /// - Parameter completion: Called once for each, with its place among them.
    func propose(together mutations: [Mutation], completion: @escaping @Sendable (Int, Result<Outcome, ProposalFailure>) -> Void)

    /// Stops trying to commit a proposal that still waits. Its completion fails with what is known about it.
    func withdraw(_ id: ProposalID)

    /// Calls `completion` when everything that was acknowledged before this call has been applied here, so that a read which
    /// starts then is linearizable (Raft, section 8: ReadIndex).
    ///
    /// May be called from any thread. A log that is never behind calls `completion` before it returns.
    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void)

    /// Whether a read that starts now is linearizable as it is: ``readBarrier(completion:)`` would not wait. Costs next to nothing.
    var isReadableNow: Bool { get }

    /// How old the state here may be, in milliseconds: everything acknowledged longer ago than that has been applied. Nil when that is
    /// not known.
    var stalenessMilliseconds: UInt64? { get }
}

extension ReplicatedLog {
    package func propose(together mutations: [Mutation], completion: @escaping @Sendable (Int, Result<Outcome, ProposalFailure>) -> Void) {
        for (place, mutation) in mutations.enumerated() { propose(mutation) { completion(place, $0) } }
    }

    package func withdraw(_ id: ProposalID) {}

    package var stalenessMilliseconds: UInt64? { isReadableNow ? 0 : nil }
}

/// What a log applies its mutations to.
package protocol ReplicatedStateMachine: Sendable {
    /// Where the state lives. The log's apply thread is its only writer.
    var environment: Environment { get }
    var schema: Schema { get }

    /// Applies the mutation at position `index`, one above the last one applied. Deterministic.
    ///
    /// - Parameter term: Raft's, of the entry; 0 in a log without terms.
    /// - Throws: `LMDBError`; the transaction must then be aborted.
    func apply(_ mutation: Mutation, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction, deferring: DeferredPendingRecords) throws
        -> Outcome
    /// Writes what `apply` has put off, before the commit.
    func store(_ deferred: DeferredPendingRecords, in transaction: inout WriteTransaction) throws
    /// Applies an entry that moves the position and changes nothing else.
    func passNoop(at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) throws
    /// Applies an entry that changes who belongs to the cluster, or its level.
    func passMembership(_ encoded: [UInt8], level: FeatureLevel, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) throws
    /// Opens a mutation as it stands in a replicated log.
    ///
    /// - Throws: `KeyringError` or `DecodingFailure` for what no node of this cluster wrote; ``RetiredEntry``.
    func openMutation(_ sealed: [UInt8]) throws -> Mutation
    /// Hash over every change so far.
    func stateHash(in transaction: borrowing WriteTransaction) throws -> Digest
    /// Replaces the whole state by that of an image file, durably. On the thread that applies, outside a transaction.
    ///
    /// - Parameter willShow: Gets the image's position just before readers can see the new state, perhaps more than once.
    func installFromPeer(snapshot path: String, willShow: (UInt64) -> Void) throws -> SnapshotSummary
}

extension StateStore: ReplicatedStateMachine {
    package func stateHash(in transaction: borrowing WriteTransaction) throws -> Digest { try position(in: transaction).stateHash }

    package func openMutation(_ sealed: [UInt8]) throws -> Mutation {
        var encoded: [UInt8] = []
        applyBuffers.withLock { swap(&encoded, &$0.decryptedEntry) }
        defer { applyBuffers.withLock { swap(&encoded, &$0.decryptedEntry) } }
        let term: UInt32
        do throws(KeyringError) {
            term = try keyring.openLogEntry(sealed.span.bytes, into: &encoded)
        } catch {
            if try isRetired(entry: sealed) { throw RetiredEntry() }
            throw error
        }
        var mutation = try Mutation(decoding: encoded.span.bytes, schema: schema)
        mutation.keyTerm = term
        return mutation
    }
}

extension ReplicatedStateMachine {
    /// - Returns: The outcome of a mutation.
    func apply(_ entry: Applier.Entry, in transaction: inout WriteTransaction, deferring deferred: DeferredPendingRecords) throws -> Outcome? {
        switch entry.content {
        case .mutation(let mutation): return try apply(mutation, at: entry.index, term: entry.term, in: &transaction, deferring: deferred)
        case .sealed: preconditionFailure("entries are opened before they are applied")
        case .noop: try passNoop(at: entry.index, term: entry.term, in: &transaction)
        case .membership(let encoded, let level): try passMembership(encoded, level: level, at: entry.index, term: entry.term, in: &transaction)
        }
        return nil
    }
}
