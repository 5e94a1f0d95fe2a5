internal import ClusterIdentity
internal import Keyring
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State

/// Each member's part in ``Rekeying``. Every step follows from the state and the keyring alone, so a restarted node
/// resumes where it stopped.
extension PeerDesk {
    /// The key rotation's state. Nil if it cannot be read, or while a crash could still revert it to the previous
    /// phase. The node then takes no action and reports no progress.
    private var durableRekeying: Rekeying? {
        (try? store.rekeying()).flatMap { $0.since <= node.applier.removableIndex ? $0 : nil }
    }

    /// The log index at which the current rekeying phase began; nil until this node has done its part of the phase.
    var rekeyedThrough: UInt64? {
        guard let state = durableRekeying else { return nil }
        let isPhaseComplete =
            switch state.phase {
            case .idle, .asked: false
            case .spreading: store.keyring.terms.upperBound == state.newestTerm
            case .rewrapping: !node.hasProposals(underKeysBefore: state.newestTerm)
            case .retiring: true
            case .cutting: node.firstIndex > state.logCompactionIndex
            case .forgetting: store.keyring.terms.lowerBound == state.oldestTerm
            }
        return isPhaseComplete ? state.since : nil
    }

    /// Advances this node's part of the key rotation. Called on every tick.
    func advanceRekeying() {
        guard let state = durableRekeying else { return }
        node.cutLog(through: state.logCompactionIndex)
        guard !isRenewing, let path = configuration.keyringFile else { return }
        let keyring = store.keyring
        let identity = identity
        let identityFile = identityFile
        if state.canDestroyOldKeys, keyring.terms.lowerBound < state.oldestTerm {
            changeKeys("this node has destroyed its old keys") {
                try identity.write(to: identityFile, keyring: keyring)
                try keyring.destroyKeys(before: state.oldestTerm, at: path)
            }
        } else if state.phase == .spreading, keyring.terms.upperBound < state.newestTerm {
            let holders = freshStatuses().filter { $0.rekeyedThrough == state.since }.map { NodeID($0.id) }.filter(
                isActive)
            guard let holder = holders.randomElement() else { return }
            let answer = sendRequest(holder, .newKeys, ByteBuffer())
            changeKeys("this node has the new keys") {
                try keyring.importKeys(
                    Array(try await answer.get().readableBytesView), term: state.newestTerm, at: path)
            }
        }
    }

    /// Sends the new keys to a peer, but only while the local state shows that exactly these keys are being
    /// distributed. The state then includes every node removal from before the keys were created.
    func answerNewKeys(for peer: NodeID) -> PeerReply {
        let keyring = store.keyring.copy()
        guard let state = durableRekeying, state.phase == .spreading, keyring.terms.upperBound == state.newestTerm,
            isActive(peer)
        else {
            return PeerReply(status: PeerReply.noAnswer, body: ByteBuffer())
        }
        return PeerReply(status: 0, body: ByteBuffer(bytes: keyring.exportForMember()))
    }

    func isActive(_ peer: NodeID) -> Bool { (try? store.node(peer))?.state == .active }

    /// Runs `work` off the event loop. It never runs concurrently with a certificate renewal, which also writes the
    /// identity file.
    private func changeKeys(_ successMessage: Logger.Message, _ work: @escaping @Sendable () async throws -> Void) {
        isRenewing = true
        node.eventLoop.makeFutureWithTask(work).assumeIsolated().whenComplete { [self] result in
            guard case .failure(let error) = result else {
                isRenewing = false
                return logger.notice(successMessage)
            }
            logger.warning(
                "this node cannot do its part of the key rotation; retrying", metadata: ["error": "\(error)"])
            node.eventLoop.assumeIsolated().scheduleTask(in: .seconds(2)) { [self] in
                isRenewing = false
                renewIfDue()
            }
        }
    }
}
