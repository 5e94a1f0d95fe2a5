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
        /// Whether a peer created an image that went unused, so that the next attempt should wait longer.
        package let needsBackoff: Bool

        package init(reason: String, needsBackoff: Bool = false) {
            self.reason = reason
            self.needsBackoff = needsBackoff
        }
    }

    package let links: RepairLinks
    private let settings: NodeSettings
    private let log: WriteAheadLog<PosixLogDirectory>
    private let recovered: RecoveredLog

    /// Opens the log, and starts the peer links.
    package init(_ configuration: ClusterMember.Configuration, damage: String, links: RepairLinks.Environment)
        async throws
    {
        settings = configuration.node
        (log, recovered) = try OpenedLog.open(settings)
        self.links = try await RepairLinks.start(configuration, log: recovered, damage: damage, links)
    }

    /// Makes one attempt to fetch a state.
    ///
    /// - Parameters:
    ///   - chosen: The node whose state the operator has chosen. If nil, any peer that trusts its own state can be the
    ///     source.
    ///   - makeStore: Creates a new, empty state.
    /// - Returns: The source node. The new state is durable and closed, and the log is consistent with it.
    package func fetch(from chosen: NodeID?, into makeStore: () throws -> StateStore) async throws(FetchError) -> NodeID
    {
        var refusals: [String] = []
        var needsBackoff = false
        for (peer, problem) in await links.candidates() where chosen == nil || peer == chosen {
            do {
                if let problem { throw FetchError(reason: problem) }
                let path = try await download(from: peer, isChosen: chosen != nil)
                defer { unlink(path) }
                let store = try makeStore()
                try store.fill(fromSnapshot: path)
                try alignLog(with: store)
                return peer
            } catch let blockedReason as FetchError {
                refusals.append("node \(peer) \(blockedReason.reason)")
                needsBackoff = needsBackoff || blockedReason.needsBackoff
            } catch {
                refusals.append(
                    error is PeerRequestError
                        ? "node \(peer) does not answer" : "the state of node \(peer) cannot be stored (\(error))")
                needsBackoff = needsBackoff || !(error is PeerRequestError)
            }
        }
        guard !refusals.isEmpty else {
            throw FetchError(reason: chosen.map { "there is no other node \($0)" } ?? "the cluster has no other node")
        }
        throw FetchError(reason: refusals.joined(separator: ", "), needsBackoff: needsBackoff)
    }

    /// Whether the node can resume from this state with its own log. This is true for an empty state if the log still
    /// has every entry.
    package func canResume(from store: StateStore) -> Bool {
        guard let index = (try? store.committedIndex()).map(LogIndex.init), index > .zero || !recovered.isDamaged else {
            return false
        }
        return recovered.reaches(stateAt: index, keyring: store.keyring)
    }

    private func download(from peer: NodeID, isChosen: Bool) async throws -> String {
        let request = RepairImageRequest(
            indexMin: recovered.compactedThrough.index.raw, committedIndex: recovered.commit.raw,
            committedTerm: recovered.term(at: recovered.commit)?.raw, isChosen: isChosen)
        let answer = try await links.sendRequest(peer, .repairImage, ByteBuffer(json: request), timeout: .hours(1))
        switch answer.decoded(as: RepairImageOffer.self) {
        case nil: throw FetchError(reason: "gives an answer that cannot be read")
        case .refusal(let reason): throw FetchError(reason: reason)
        case .failure(let reason): throw FetchError(reason: reason, needsBackoff: true)
        case .image(let byteCount):
            let path = settings.snapshotDirectory + "/repair.staged"
            // Require space for the image and for the new state, which stores rows less densely.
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
        let last = EntryID(term: Term(position.term), index: LogIndex(position.index))
        guard last.index >= recovered.compactedThrough.index else {
            throw FetchError(reason: "is too far behind", needsBackoff: true)
        }
        if last.index <= recovered.lastIndex, recovered.term(at: last.index) == last.term { return }
        guard last.index > recovered.commit else {
            throw FetchError(reason: "lacks writes that this node has confirmed", needsBackoff: true)
        }
        guard let row = try store.committedMembership(), let membership = Membership(encoded: row.encoded) else {
            throw FetchError(reason: "has a state without members", needsBackoff: true)
        }
        let image = SnapshotImage(last: last, fingerprint: 0)
        let reset = SnapshotMeta(
            image: image, membership: membership, membershipIndex: LogIndex(row.index), byteCount: 0)
        let hardState = last.term > recovered.hardState.term ? HardState(term: last.term, vote: nil) : nil
        try log.append([
            LogWrite(
                sequence: WriteSequence(1), hardState: hardState, reset: reset, truncateFrom: nil, entries: [],
                commit: last.index,
                endsRecovery: false)
        ])
        _ = try log.sync()
    }
}
