import ByteCodec
import Crypto
import Keyring
internal import LMDB
import Raft

/// Applies the phases of a ``CARotation``, for this cluster and for paired clusters.
extension Transition {
    mutating func execute(_ command: CACommand, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try cluster(in: txn)
        switch command {
        case .beginRotation(let next, let key):
            // A key rotation may already have swept this row, and would not revisit it to reseal a CA key from an older
            // key term.
            guard record.rotation == nil, Keyring.term(ofRecord: key.span.bytes) == position.keyTerm else {
                throw StoreFailure.expired
            }
            record.rotation = CARotation(phase: .trusting(nextPEM: next, sealedNextKey: key), phaseStartIndex: index)
            recordSystemEvent(KernelAuditAction.newAuthorityTrusted)
        case .advancePhase(let since, let nextNode):
            guard let rotation = record.rotation, rotation.phaseStartIndex == since, record.nextNodeID == nextNode,
                try store.pairedClusters(in: txn).allSatisfy(rotation.isConfirmed)
            else { throw StoreFailure.expired }
            try advancePhase(rotation, of: &record, in: &txn)
        case .confirmTrust(let name, let bundle):
            let confirmingClusterID = try pairedClusterRegistry().clusterID(of: name, in: self, txn)
            guard var rotation = record.rotation else { throw StoreFailure.expired }
            rotation.confirmedClusterIDs.removeAll { $0 == confirmingClusterID }
            if bundle == Digest(ofBundle: record.trustedPEM) {
                rotation.confirmedClusterIDs.append(confirmingClusterID)
            }
            record.rotation = rotation
        case .trustPairedCluster(let name, let authorities, let expectedDigest):
            try pairedClusterRegistry().setTrustedCAs(
                authorities, for: name, replacing: expectedDigest, in: &self, &txn)
            return .done
        }
        try seal(tables.cluster, key: StateKeys.cluster.span.bytes, plaintext: record.encode().span.bytes, in: &txn)
        return .done
    }

    private mutating func advancePhase(
        _ rotation: CARotation, of record: inout ClusterRecord, in txn: inout WriteTransaction
    ) throws {
        switch rotation.phase {
        case .trusting(let next, let key):
            record.rotation = CARotation(
                phase: .switching(formerPEM: record.authorityPEM), phaseStartIndex: index,
                confirmedClusterIDs: rotation.confirmedClusterIDs)
            record.authorityPEM = next
            record.sealedAuthorityKey = key
            // Revoke the unused tokens: they pin the old CA, and an old snapshot contains enough to use such a token or
            // to deceive its holder.
            try revokeUnusedTokens(in: &txn)
            recordSystemEvent(KernelAuditAction.newAuthorityInUse)
        case .switching: record.rotation = CARotation(phase: .dropping, phaseStartIndex: index)
        case .dropping:
            record.rotation = nil
            recordSystemEvent(KernelAuditAction.oldAuthorityDropped)
        }
    }

    /// Revokes unused join tokens, and tells capabilities to revoke their own unused tokens.
    mutating func revokeUnusedTokens(in txn: inout WriteTransaction) throws {
        for token in try store.joinTokens(in: txn) where token.record.use == nil {
            try delete(tables.joinTokens, key: token.key.span.bytes, in: &txn)
        }
        try notifyObservers(.unusedTokensRevoked, in: &txn)
    }

    private func pairedClusterRegistry() throws(StoreFailure) -> any PairedClusterRegistry {
        guard let registry = store.schema.pairedClusters else { throw .expired }
        return registry
    }
}

extension ClusterRecord {
    /// Reseals the private key of each CA under the given key term.
    mutating func resealKeys(by keyring: Keyring, term: UInt32) throws {
        let (table, key) = Self.authorityKeyPlace
        sealedAuthorityKey = try keyring.resealRecord(sealedAuthorityKey, table: table, key: key, term: term)
        guard case .trusting(let next, let sealed) = rotation?.phase else { return }
        rotation?.phase = .trusting(
            nextPEM: next, sealedNextKey: try keyring.resealRecord(sealed, table: table, key: key, term: term))
    }
}
