internal import Files
internal import Glibc
internal import Logging
internal import NIOCore
internal import PeerLinks
package import Raft
package import State
internal import WriteAheadLog

/// Fetches a verified state from a peer, for a node whose own state is damaged. It runs instead of the node, and takes
/// no part in consensus.
///
/// A peer's state holds only committed entries, so any single healthy peer suffices, even without quorum. The node
/// keeps its term and its vote. It also keeps its log, unless the new state is ahead of it. In that case the log
/// restarts after that state, as after any snapshot.
package final class StateRepair {
    /// Why no state could be fetched, as a clause for an error message.
    package struct FetchError: Error {
        package let reason: String
        /// Whether a peer created a snapshot that went unused, so that the next attempt should wait longer.
        package let needsBackoff: Bool

        package init(reason: String, needsBackoff: Bool = false) {
            self.reason = reason
            self.needsBackoff = needsBackoff
        }
    }

    package let links: RepairLinks
    private let settings: NodeSettings
    private let log: WriteAheadLog<PosixLogDirectory>
    private let recoveredLog: RecoveredLog

    /// Opens the log, and starts the peer links.
    package init(_ configuration: ClusterMember.Configuration, damageCause: String, links: RepairLinks.Environment)
        async throws
    {
        settings = configuration.node
        (log, recoveredLog) = try OpenedLog.open(settings)
        self.links = try await RepairLinks.start(configuration, log: recoveredLog, damageCause: damageCause, links)
    }

    /// Makes one attempt to fetch a state.
    ///
    /// - Parameter forcedSource: The node whose state the operator has chosen. If nil, any peer that trusts its own
    ///   state can be the source.
    /// - Parameter makeStore: Creates a new, empty state.
    /// - Returns: The source node. The new state is durable and closed, and the log is consistent with it.
    package func fetch(from forcedSource: NodeID?, into makeStore: () throws -> StateStore) async throws(FetchError)
        -> NodeID
    {
        var refusals: [String] = []
        var needsBackoff = false
        for (peer, problem) in await links.sourceCandidates() where forcedSource == nil || peer == forcedSource {
            do {
                if let problem { throw FetchError(reason: problem) }
                let path = try await download(from: peer, isForcedByOperator: forcedSource != nil)
                defer { unlink(path) }
                let store = try makeStore()
                try store.fill(fromSnapshot: path)
                try alignLog(with: store)
                return peer
            } catch let fetchError as FetchError {
                refusals.append("node \(peer) \(fetchError.reason)")
                needsBackoff = needsBackoff || fetchError.needsBackoff
            } catch {
                refusals.append(
                    error is PeerRequestError
                        ? "node \(peer) does not answer" : "the state of node \(peer) cannot be stored (\(error))")
                needsBackoff = needsBackoff || !(error is PeerRequestError)
            }
        }
        guard !refusals.isEmpty else {
            throw FetchError(
                reason: forcedSource.map { "there is no other node \($0)" } ?? "the cluster has no other node")
        }
        throw FetchError(reason: refusals.joined(separator: ", "), needsBackoff: needsBackoff)
    }

    /// Whether the node can resume from this state with its own log. This is true for an empty state if the log still
    /// has every entry.
    package func canResume(from store: StateStore) -> Bool {
        guard let index = (try? store.committedIndex()).map(LogIndex.init), index > .zero || !recoveredLog.isDamaged
        else {
            return false
        }
        return recoveredLog.reaches(stateAt: index, keyring: store.keyring)
    }

    private func download(from peer: NodeID, isForcedByOperator: Bool) async throws -> String {
        let request = RepairSnapshotRequest(
            indexMin: recoveredLog.compactedThrough.index.raw, committedIndex: recoveredLog.commit.raw,
            committedTerm: recoveredLog.term(at: recoveredLog.commit)?.raw, isChosen: isForcedByOperator)
        let answer = try await links.sendRequest(peer, .repairSnapshot, ByteBuffer(json: request), timeout: .hours(1))
        switch answer.decoded(as: RepairSnapshotResponse.self) {
        case nil: throw FetchError(reason: "gives an answer that cannot be read")
        case .refusal(let reason): throw FetchError(reason: reason)
        case .failure(let reason): throw FetchError(reason: reason, needsBackoff: true)
        case .image(let byteCount):
            let path = settings.snapshotDirectory + "/repair.staged"
            // Require space for the snapshot and for the new state, which stores rows less densely.
            try InsufficientScratchSpace.check(settings.snapshotDirectory, for: 3 * Int(byteCount), keepingFree: 0)
            let file = try DurableFile(path: path)
            var offset: Int64 = 0
            while offset < byteCount {
                let chunk = try await links.sendRequest(
                    peer, .repairChunk, ByteBuffer(integer: offset), timeout: .seconds(60))
                guard chunk.readableBytes > 0 else {
                    throw FetchError(reason: "has sent an incomplete snapshot", needsBackoff: true)
                }
                try file.write(chunk.readableBytesSpan)
                offset += Int64(chunk.readableBytes)
            }
            try file.publish()
            return path
        }
    }

    /// Keeps the log if it contains the state's last entry. Otherwise resets the log to begin after that entry.
    private func alignLog(with store: StateStore) throws {
        let position = try store.committedPosition()
        let lastApplied = EntryID(term: Term(position.term), index: LogIndex(position.index))
        guard lastApplied.index >= recoveredLog.compactedThrough.index else {
            throw FetchError(reason: "is too far behind", needsBackoff: true)
        }
        if lastApplied.index <= recoveredLog.lastIndex, recoveredLog.term(at: lastApplied.index) == lastApplied.term {
            return
        }
        guard lastApplied.index > recoveredLog.commit else {
            throw FetchError(reason: "lacks writes that this node has confirmed", needsBackoff: true)
        }
        guard let row = try store.committedMembership(), let membership = Membership(encoded: row.encoded) else {
            throw FetchError(reason: "has a state without members", needsBackoff: true)
        }
        let reset = SnapshotMeta(
            ofStateAt: lastApplied, membership: MembershipRecord(index: LogIndex(row.index), membership: membership))
        let hardState =
            lastApplied.term > recoveredLog.hardState.term ? HardState(term: lastApplied.term, vote: nil) : nil
        try log.append([
            LogWrite(
                sequence: WriteSequence(1), hardState: hardState, reset: reset, truncateFrom: nil, entries: [],
                commit: lastApplied.index,
                endsRecovery: false)
        ])
        _ = try log.sync()
    }
}
