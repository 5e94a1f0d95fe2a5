internal import Files
internal import Glibc
internal import Logging
internal import NIOCore
internal import PeerLinks
package import Raft
package import State
internal import WriteAheadLog

/// Fetches a verified state from a peer, for a node whose own is damaged. It runs in place of the node, and takes no part in the consensus.
///
/// A peer's state holds only committed entries, so any one sound peer will do, also without a majority. The node keeps its term and its vote. It
/// keeps its log too, unless the new state is ahead of it: then the log begins behind that state, as after any snapshot.
package final class StateRepair {
    /// Why no state was fetched, as a clause.
    package struct Blocked: Error {
        package let text: String
        /// Whether a peer has made an image that was not used, so that the next attempt should wait longer.
        package let needsBackoff: Bool

        package init(text: String, needsBackoff: Bool = false) { (self.text, self.needsBackoff) = (text, needsBackoff) }
    }

    package let links: RepairLinks
    private let settings: NodeSettings
    private let log: WriteAheadLog<PosixLogDirectory>
    private let recovered: RecoveredLog

    /// Opens the log, and calls the peers.
    package init(_ configuration: ClusterMember.Configuration, damage: String, links: RepairLinks.Environment) async throws {
        settings = configuration.node
        (log, recovered) = try OpenedLog.open(settings)
        self.links = try await RepairLinks.start(configuration, log: recovered, damage: damage, links)
    }

    /// Makes one attempt.
    ///
    /// - Parameters:
    ///   - chosen: The node whose state the operator has chosen. Without one, any peer serves that has no doubt about its own.
    ///   - makeStore: Makes a new, empty state.
    /// - Returns: The node that the state is from. The state is durable and closed, and the log fits it.
    package func fetch(from chosen: NodeID?, into makeStore: () throws -> StateStore) async throws(Blocked) -> NodeID {
        var refusals: [String] = []
        var needsBackoff = false
        for (peer, problem) in await links.candidates() where chosen == nil || peer == chosen {
            do {
                if let problem { throw Blocked(text: problem) }
                let path = try await download(from: peer, isChosen: chosen != nil)
                defer { unlink(path) }
                let store = try makeStore()
                try store.fill(fromSnapshot: path)
                try alignLog(with: store)
                return peer
            } catch let blockedReason as Blocked {
                refusals.append("node \(peer) \(blockedReason.text)")
                needsBackoff = needsBackoff || blockedReason.needsBackoff
            } catch {
                refusals.append(error is PeerRequestError ? "node \(peer) does not answer" : "the state of node \(peer) cannot be stored (\(error))")
                needsBackoff = needsBackoff || !(error is PeerRequestError)
            }
        }
        guard !refusals.isEmpty else { throw Blocked(text: chosen.map { "there is no other node \($0)" } ?? "the cluster has no other node") }
        throw Blocked(text: refusals.joined(separator: ", "), needsBackoff: needsBackoff)
    }

    /// Whether the node can go on from this state with its own log. That holds for an empty state while the log has every entry.
    package func canResume(from store: StateStore) -> Bool {
        guard let index = (try? store.committedIndex()).map(LogIndex.init), index > .zero || !recovered.isDamaged else { return false }
        return recovered.reaches(stateAt: index, keyring: store.keyring)
    }

    private func download(from peer: NodeID, isChosen: Bool) async throws -> String {
        let request = RepairImageRequest(
            indexMin: recovered.compactedThrough.index.raw, committedIndex: recovered.commit.raw,
            committedTerm: recovered.term(at: recovered.commit)?.raw, isChosen: isChosen)
        let answer = try await links.ask(peer, .repairImage, ByteBuffer(json: request), timeout: .hours(1))
        switch answer.decoded(as: RepairImageOffer.self) {
        case nil: throw Blocked(text: "gives an answer that cannot be read")
        case .refusal(let reason): throw Blocked(text: reason)
        case .failure(let reason): throw Blocked(text: reason, needsBackoff: true)
        case .image(let byteCount):
            let path = settings.snapshotDirectory + "/repair.staged"
            // The image and the new state, in which rows lie less densely.
            try ScratchTooSmall.check(settings.snapshotDirectory, for: 3 * Int(byteCount), sparing: 0)
            let file = try DurableFile(path: path)
            var offset: Int64 = 0
            while offset < byteCount {
                let chunk = try await links.ask(peer, .repairChunk, ByteBuffer(integer: offset), timeout: .seconds(60))
                guard chunk.readableBytes > 0 else { throw Blocked(text: "has sent an incomplete snapshot", needsBackoff: true) }
                try file.write(chunk.readableBytesSpan)
                offset += Int64(chunk.readableBytes)
            }
            try file.publish()
            return path
        }
    }

    /// Keeps the log if it has the state's last entry. Otherwise it begins behind that entry.
    private func alignLog(with store: StateStore) throws {
        let position = try store.committedPosition()
        let last = EntryID(term: Term(position.term), index: LogIndex(position.index))
        guard last.index >= recovered.compactedThrough.index else { throw Blocked(text: "is too far behind", needsBackoff: true) }
        if last.index <= recovered.lastIndex, recovered.term(at: last.index) == last.term { return }
        guard last.index > recovered.commit else { throw Blocked(text: "lacks writes that this node has confirmed", needsBackoff: true) }
        guard let row = try store.committedMembership(), let membership = Membership(encoded: row.encoded) else {
            throw Blocked(text: "has a state without members", needsBackoff: true)
        }
        let image = SnapshotImage(last: last, fingerprint: 0)
        let reset = SnapshotMeta(image: image, membership: membership, membershipIndex: LogIndex(row.index), byteCount: 0)
        let hardState = last.term > recovered.hardState.term ? HardState(term: last.term, vote: nil) : nil
        try log.append([
            LogWrite(
                sequence: WriteSequence(1), hardState: hardState, reset: reset, truncateFrom: nil, entries: [], commit: last.index,
                endsRecovery: false)
        ])
        _ = try log.sync()
    }
}
