internal import ClusterIdentity
internal import Keyring
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State

/// Each member's part in ``Rekeying``. It follows from the state and the keyring alone, so a node that starts again goes on where it was.
extension PeerDesk {
    /// Nil while a crash could still take the state back to the phase before, and while it cannot be read: the node then does and promises nothing.
    private var durableRekeying: Rekeying? { (try? store.rekeying()).flatMap { $0.since <= node.applier.removableIndex ? $0 : nil } }

    /// See ``NodeStatus/rekeyedThrough``.
    var rekeyedThrough: UInt64? {
        guard let state = durableRekeying else { return nil }
        let isThrough =
            switch state.phase {
            case .idle, .asked: false
            case .spreading: store.keyring.terms.upperBound == state.newestTerm
            case .rewrapping: !node.hasProposals(underKeysBefore: state.newestTerm)
            case .retiring: true
            case .cutting: node.firstIndex > state.logCut
            case .forgetting: store.keyring.terms.lowerBound == state.oldestTerm
            }
        return isThrough ? state.since : nil
    }

    /// At every beat.
    func followRekeying() {
        guard let state = durableRekeying else { return }
        node.cutLog(through: state.logCut)
        guard !isRenewing, let path = configuration.keyringFile else { return }
        let (keyring, identity, identityFile) = (store.keyring, identity, identityFile)
        if state.allowsForgetting, keyring.terms.lowerBound < state.oldestTerm {
            changeKeys("this node has destroyed its old keys") {
                try identity.write(to: identityFile, keyring: keyring)
                try keyring.forgetKeys(before: state.oldestTerm, at: path)
            }
        } else if state.phase == .spreading, keyring.terms.upperBound < state.newestTerm {
            let holders = freshStatuses().filter { $0.rekeyedThrough == state.since }.map { NodeID($0.id) }.filter(isActive)
            guard let holder = holders.randomElement() else { return }
            let answer = ask(holder, .newKeys, ByteBuffer())
            changeKeys("this node has the new keys") {
                try keyring.adopt(Array(try await answer.get().readableBytesView), term: state.newestTerm, at: path)
            }
        }
    }

    /// Only while the state here has these very keys on their way: it knows then of every node that was removed before they were made.
    func answerNewKeys(for peer: NodeID) -> PeerReply {
        let keyring = store.keyring.copy()
        guard let state = durableRekeying, state.phase == .spreading, keyring.terms.upperBound == state.newestTerm, isActive(peer) else {
            return PeerReply(status: PeerReply.noAnswer, body: ByteBuffer())
        }
        return PeerReply(status: 0, body: ByteBuffer(bytes: keyring.exportForMember()))
    }

    func isActive(_ peer: NodeID) -> Bool { (try? store.node(peer))?.state == .active }

    /// Away from the event loop, and never beside a renewal of the certificate, which writes the identity too.
    private func changeKeys(_ done: Logger.Message, _ work: @escaping @Sendable () async throws -> Void) {
        isRenewing = true
        node.eventLoop.makeFutureWithTask(work).assumeIsolated().whenComplete { [self] result in
            guard case .failure(let error) = result else {
                isRenewing = false
                return logger.notice(done)
            }
            logger.warning("this node cannot do its part of the key rotation; retrying", metadata: ["error": "\(error)"])
            node.eventLoop.assumeIsolated().scheduleTask(in: .seconds(2)) { [self] in
                isRenewing = false
                renewIfDue()
            }
        }
    }
}
