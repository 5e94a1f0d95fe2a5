internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State

/// Sends and handles the requests that nodes exchange over their links, apart from Raft messages.
extension PeerDesk {
    func sendRequest(_ peer: NodeID, _ kind: PeerRequestKind, _ body: ByteBuffer) -> EventLoopFuture<ByteBuffer> {
        transport.request(to: peer, kind: kind.rawValue, body: body, timeout: Self.requestTimeout).map(\.body)
    }

    /// Requests the findings of all peers. Peers that do not respond are omitted.
    func queryFindings(refreshing isRefreshing: Bool) -> EventLoopFuture<[UInt64: ByteBuffer]> {
        let body = ByteBuffer(repeating: 1, count: isRefreshing ? 1 : 0)
        let answers = linked.keys.map { peer in sendRequest(peer, .findings, body).map { (peer.raw, $0) } }
        return EventLoopFuture.whenAllComplete(answers, on: node.eventLoop).map {
            Dictionary(uniqueKeysWithValues: $0.compactMap { try? $0.get() })
        }
    }

    /// Queries all peers about their workers. The timeout is short, because a client is waiting.
    func queryWorkers(_ query: ByteBuffer) -> EventLoopFuture<[ByteBuffer?]> {
        let answers = linked.keys.map {
            transport.request(to: $0, kind: PeerRequestKind.workers.rawValue, body: query, timeout: .seconds(1))
        }
        return EventLoopFuture.whenAllComplete(answers, on: node.eventLoop).map { $0.map { try? $0.get().body } }
    }

    func handleRequest(_ kind: UInt16, _ body: ByteBuffer, from peer: NodeID) -> EventLoopFuture<PeerReply> {
        switch PeerRequestKind(rawValue: kind) {
        case .status: return node.eventLoop.makeSucceededFuture(answerStatus(body, from: peer))
        case .close:
            let isClosed = body.getInteger(at: body.readerIndex, as: UInt64.self).map(configuration.closeNode) ?? false
            return node.eventLoop.makeSucceededFuture(
                PeerReply(status: 0, body: ByteBuffer(repeating: 1, count: isClosed ? 1 : 0)))
        case .newKeys: return node.eventLoop.makeSucceededFuture(handleNewKeysRequest(for: peer))
        case .findings:
            return node.eventLoop.makeFutureWithTask { [answer = configuration.findingsQueryHandler] in
                PeerReply(status: 0, body: await answer(body.readableBytes > 0))
            }
        case .transferLeadership:
            let target = body.getInteger(at: body.readerIndex, as: UInt64.self).map(NodeID.init)
            return handOver(to: target).map { PeerReply(status: 0, body: ByteBuffer(string: $0 ?? "")) }
        case .audit:
            return node.eventLoop.makeFutureWithTask { [answer = configuration.auditQueryHandler] in
                PeerReply(status: 0, body: await answer(body))
            }
        case .auditCopies:
            return node.eventLoop.makeFutureWithTask { [answerCopyQuestion] in
                PeerReply(status: 0, body: await answerCopyQuestion(body))
            }
        case .workers:
            return node.eventLoop.makeFutureWithTask { [workerQueryHandlers] in
                var answer = ByteBuffer()
                for handler in workerQueryHandlers where answer.readableBytes == 0 { answer = await handler(body) }
                return PeerReply(status: 0, body: answer)
            }
        case .verify:
            return node.eventLoop.makeFutureWithTask { [applier = node.applier, verifier] in
                await applier.commitAppliedEntries()
                return PeerReply(json: await verifier.verify())
            }
        case .repairSnapshot:
            return commitAppliedEntries().assumeIsolated().flatMap { self.handleRepairSnapshot(body, from: peer) }
                .nonisolated()
        case .repairChunk: return handleRepairChunk(body, from: peer)
        case .replaceState:
            guard let source = body.getInteger(at: body.readerIndex, as: UInt64.self), isActive(peer) else {
                fallthrough
            }
            replaceState(from: NodeID(source))
            return node.eventLoop.makeSucceededFuture(PeerReply(status: 0, body: ByteBuffer()))
        case .commit: return commitAppliedEntries().map { PeerReply(status: 0, body: ByteBuffer()) }
        case nil: return node.eventLoop.makeSucceededFuture(.none)
        }
    }

    /// Asks all peers to commit what they have applied, without waiting for their answers.
    func requestCommits() {
        for peer in linked.keys { _ = sendRequest(peer, .commit, ByteBuffer()) }
    }

    private func commitAppliedEntries() -> EventLoopFuture<Void> {
        node.eventLoop.makeFutureWithTask { [applier = node.applier] in await applier.commitAppliedEntries() }
    }
}
