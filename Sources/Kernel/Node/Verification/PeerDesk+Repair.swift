internal import Dispatch
internal import Glibc
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State

/// The healthy node's side of a repair: it creates a verified snapshot of its state, and serves it in chunks.
/// ``StateRepair`` is the damaged node's side.
extension PeerDesk {
    private static let chunkByteCount = 1 << 20

    func handleRepairSnapshot(_ body: ByteBuffer, from peer: NodeID) -> EventLoopFuture<PeerReply> {
        guard let request = body.decoded(as: RepairSnapshotRequest.self), isActive(peer) else {
            return node.eventLoop.makeSucceededFuture(.none)
        }
        if let refusal = refusal(of: request, from: peer) {
            return node.eventLoop.makeSucceededFuture(PeerReply(json: RepairSnapshotResponse.refusal(refusal)))
        }
        pendingImagePeers.insert(peer)
        return offEventLoop { [store, logger, path = repairSnapshotPath(for: peer)] in
            do {
                let summary = try store.writeSnapshot(to: path) { _ in [] }
                logger.notice(
                    "made a snapshot for the repair of another node",
                    metadata: ["node": "\(peer)", "bytes": "\(summary.fileByteCount)"])
                return PeerReply(json: RepairSnapshotResponse.image(byteCount: summary.fileByteCount))
            } catch {
                return PeerReply(json: RepairSnapshotResponse.failure("cannot make a snapshot (\(error))"))
            }
        }.assumeIsolated().always { [self] _ in pendingImagePeers.remove(peer) }.nonisolated()
    }

    private func refusal(of request: RepairSnapshotRequest, from peer: NodeID) -> String? {
        let integrity = integrity
        guard integrity.damage == nil, !isBeingReplaced, store.isTrusted || isOutvoted else { return "is damaged too" }
        guard conflict == nil else { return "has a log conflict" }
        guard node.applier.visibleIndex >= max(request.indexMin, 1) else { return "is too far behind" }
        if let requesterTerm = request.committedTerm, let localTerm = node.committedTerm(at: request.committedIndex),
            localTerm != requesterTerm
        {
            return "lacks writes that this node has confirmed"
        }
        guard !pendingImagePeers.contains(peer) else { return "is still making a snapshot" }
        guard !request.isChosen else { return nil }
        if isOutvoted || differingPeers.contains(where: { $0 != peer }) { return "differs from another node" }
        let peerStatuses = freshStatuses().filter { $0.id != peer.raw && $0.isInConsensus }
        return peerStatuses.first { !integrity.equalTo.contains($0.id) }.map {
            "is not compared with node \($0.id) yet"
        }
    }

    /// Returns the chunk at the offset in `body`. The snapshot is deleted when its last chunk is read.
    func handleRepairChunk(_ body: ByteBuffer, from peer: NodeID) -> EventLoopFuture<PeerReply> {
        guard let offset = body.getInteger(at: body.readerIndex, as: Int64.self) else {
            return node.eventLoop.makeSucceededFuture(.none)
        }
        return offEventLoop { [path = repairSnapshotPath(for: peer)] in
            guard let (bytes, isLast) = SnapshotDepot.chunk(of: path, from: offset, byteCount: Self.chunkByteCount)
            else { return .none }
            if isLast { unlink(path) }
            return PeerReply(status: 0, body: ByteBuffer(bytes: bytes))
        }
    }

    func discardRepairSnapshot(for peer: NodeID) {
        _ = offEventLoop { [path = repairSnapshotPath(for: peer)] in unlink(path) }
    }

    /// Makes this node replace its state with that of the node that the operator has chosen.
    func replaceState(from source: NodeID) {
        guard !isBeingReplaced else { return }
        isBeingReplaced = true
        store.isQuarantined = true
        _ = offEventLoop { [onDamage = configuration.onDamage] in
            onDamage(
                StateDamage(cause: "it differs from that of node \(source), which the operator has chosen"), source)
        }
    }

    private func repairSnapshotPath(for peer: NodeID) -> String {
        "\(configuration.node.snapshotDirectory)/repair-\(peer).image"
    }

    private func offEventLoop<Value: Sendable>(_ work: @escaping @Sendable () -> Value) -> EventLoopFuture<Value> {
        let promise = node.eventLoop.makePromise(of: Value.self)
        DispatchQueue(label: "conclave.repair").async { promise.succeed(work()) }
        return promise.futureResult
    }
}
