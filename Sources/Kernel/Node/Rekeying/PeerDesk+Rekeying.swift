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
        (try? store.rekeying()).flatMap { $0.phaseStartIndex <= node.applier.removableIndex ? $0 : nil }
    }

    /// The log index at which the current rekeying phase began; nil until this node has done its part of the phase.
    var completedRekeyPhaseIndex: UInt64? {
        guard let rekeying = durableRekeying else { return nil }
        let isPhaseComplete =
            switch rekeying.phase {
            case .idle, .asked: false
            case .spreading: store.keyring.terms.upperBound == rekeying.newestTerm
            case .rewrapping: !node.hasProposals(underKeysBefore: rekeying.newestTerm)
            case .retiring: true
            case .cutting: node.firstIndex > rekeying.logCompactionIndex
            case .forgetting: store.keyring.terms.lowerBound == rekeying.oldestTerm
            }
        return isPhaseComplete ? rekeying.phaseStartIndex : nil
    }

    /// Advances this node's part of the key rotation. Called on every tick.
    func advanceRekeying() {
        guard let rekeying = durableRekeying else { return }
        node.cutLog(through: rekeying.logCompactionIndex)
        guard !isRenewing, let path = configuration.keyringFile else { return }
        let keyring = store.keyring
        if rekeying.canDestroyOldKeys, keyring.terms.lowerBound < rekeying.oldestTerm {
            destroyOldKeys(rekeying, at: path)
        } else if rekeying.phase == .spreading, keyring.terms.upperBound < rekeying.newestTerm {
            fetchNewKeys(rekeying, at: path)
        }
    }

    private func destroyOldKeys(_ rekeying: Rekeying, at path: String) {
        let keyring = store.keyring
        let identity = identity
        let identityFile = identityFile
        changeKeys("this node has destroyed its old keys") {
            try identity.write(to: identityFile, keyring: keyring)
            try keyring.destroyKeys(before: rekeying.oldestTerm, at: path)
        }
    }

    /// Asks a random peer that already has the new keys, if there is one.
    private func fetchNewKeys(_ rekeying: Rekeying, at path: String) {
        let keyring = store.keyring
        let peersWithKeys = freshStatuses().filter { $0.rekeyedThrough == rekeying.phaseStartIndex }.map {
            NodeID($0.id)
        }.filter(
            isActive)
        guard let sourcePeer = peersWithKeys.randomElement() else { return }
        let answer = sendRequest(sourcePeer, .newKeys, ByteBuffer())
        changeKeys("this node has the new keys") {
            try keyring.importKeys(
                Array(try await answer.get().readableBytesView), term: rekeying.newestTerm, at: path)
        }
    }

    /// Sends the new keys to a peer, but only while the local state shows that exactly these keys are being
    /// distributed. The state then includes every node removal from before the keys were created.
    func handleNewKeysRequest(for peer: NodeID) -> PeerReply {
        let keyring = store.keyring.copy()
        guard let rekeying = durableRekeying, rekeying.phase == .spreading,
            keyring.terms.upperBound == rekeying.newestTerm,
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
        let task = PeriodicTask("do its part of the key rotation", store, logger)
        node.eventLoop.makeFutureWithTask(work).assumeIsolated().whenComplete { [self] result in
            guard case .failure(let error) = result else {
                isRenewing = false
                task.recordSuccess()
                return logger.notice(successMessage)
            }
            task.recordFailure(error)
            node.eventLoop.assumeIsolated().scheduleTask(in: .seconds(2)) { [self] in
                isRenewing = false
                renewIfDue()
            }
        }
    }
}
