internal import Keyring
internal import Logging
internal import Raft
internal import State
internal import Synchronization

/// Compares this node's state with each peer's, using the statuses that they exchange.
///
/// A difference triggers a verification on both sides, and the side that fails is repaired. If both pass, it is unknown
/// which is correct: damage may have spread to a majority before checksums were kept. Nothing is then overwritten until
/// the operator chooses a state.
extension PeerDesk {
    var integrity: NodeStatus.Integrity {
        let respondingPeers = Set(freshStatuses().map(\.id))
        let matchingPeers = comparisons.filter { $0.value.isEqual && respondingPeers.contains($0.key.raw) }
        var integrity = NodeStatus.Integrity(
            verifiedAt: verifier.passedAt.millisecondsSince1970, checksums: hashes.recentChecksums,
            equalTo: matchingPeers.keys.map(\.raw).sorted(),
            equalIndex: matchingPeers.values.map(\.index).min(), differsFrom: differingPeers.map(\.raw),
            isOutvoted: isOutvoted)
        switch verifier.lastResult {
        case .passed: break
        case .damaged(let cause): integrity.damage = cause
        case .failed(let reason): integrity.failure = reason
        }
        return integrity
    }

    /// The peers whose state differs from this node's, including peers that are down.
    var differingPeers: [NodeID] { comparisons.filter { !$0.value.isEqual && linked[$0.key] != nil }.keys.sorted() }

    func compareState(with status: NodeStatus) {
        let peer = NodeID(status.id)
        // After a log conflict the states differ for a known reason, and a damaged state is replaced anyway.
        if conflict != nil || !status.isInConsensus {
            comparisons[peer] = nil
        } else if let comparison = hashes.compare(checksums: status.integrity.checksums) {
            if !comparison.isEqual, comparisons[peer]?.isEqual != false {
                logger.error(
                    "the state differs from that of another node",
                    metadata: ["node": "\(peer)", "index": "\(comparison.index)"])
                store.suspectDamage()
            }
            comparisons[peer] = comparison
        }
        updateOutvoted()
    }

    /// Stops serving clients while a majority agrees on a different state, and resumes once a majority agrees with this
    /// node's.
    func updateOutvoted() {
        hashes.isDisputed.store(!differingPeers.isEmpty, ordering: .relaxed)
        let voters = node.board.facts.membership.membership.allVoters
        let agreeingVoterCount = voters.count { $0 == node.id || comparisons[$0]?.isEqual == true }
        if agreeingVoterCount > voters.count / 2 || conflict != nil { return setOutvoted(false) }
        guard !differingPeers.isEmpty else { return }
        let peerStatuses = freshStatuses().filter { $0.isInConsensus && voters.contains(NodeID($0.id)) }
        let divergenceIndex =
            hashes.divergence(fromChecksums: peerStatuses.map(\.integrity.checksums), voterCount: voters.count)
            ?? hashes.divergence(from: peerStatuses.map(\.stateHashes), voterCount: voters.count)
        if divergenceIndex != nil { setOutvoted(true) }
    }

    /// Restores whether this node's state differs from the majority's. Called at startup, so that such a node does not
    /// serve clients between a restart and its first comparison.
    func restoreOutvoted() {
        isOutvoted = configuration.divergenceMarkerFile.map(PrivateFile.exists) ?? false
        if isOutvoted { store.isQuarantined = true }
    }

    private func setOutvoted(_ newValue: Bool) {
        guard newValue != isOutvoted, !isBeingReplaced, integrity.damage == nil else { return }
        isOutvoted = newValue
        store.isQuarantined = newValue
        if newValue {
            logger.critical(
                "the state of this node differs from that of the majority; it answers no clients until an operator chooses one"
            )
        } else {
            logger.notice("the state of this node no longer differs from that of the majority")
        }
        guard let path = configuration.divergenceMarkerFile else { return }
        do { if newValue { try PrivateFile.write(RawSpan(), to: path) } else { try PrivateFile.remove(path) } } catch {
            logger.error("the result of the comparison cannot be recorded", metadata: ["error": "\(error)"])
        }
    }
}
