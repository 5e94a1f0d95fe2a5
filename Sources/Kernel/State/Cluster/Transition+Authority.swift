import ByteCodec
import Crypto
import Keyring
internal import LMDB
import Raft

/// Applies the phases of an ``AuthorityRotation``, for this cluster and for paired clusters.
extension Transition {
    mutating func execute(_ command: AuthorityCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try cluster(in: txn)
        switch command {
        case .begin(let next, let key):
            // A key rotation may already have swept this row, and would not revisit it to reseal a CA key from an older
            // key term.
            guard record.rotation == nil, Keyring.term(ofRecord: key.span.bytes) == position.keyTerm else {
                throw StoreFailure.expired
            }
            record.rotation = AuthorityRotation(phase: .trusting(nextPEM: next, sealedNextKey: key), since: index)
            recordSystemEvent("NewAuthorityTrusted")
        case .advance(let since, let nextNode):
            guard let rotation = record.rotation, rotation.since == since, record.nextNodeID == nextNode,
                try store.pairedClusters(in: txn).allSatisfy(rotation.isConfirmed)
            else { throw StoreFailure.expired }
            try advance(rotation, of: &record, in: &txn)
        case .confirm(let name, let bundle):
            let confirming = try pairedClusters().clusterID(of: name, in: self, txn)
            guard var rotation = record.rotation else { throw StoreFailure.expired }
            rotation.confirmedBy.removeAll { $0 == confirming }
            if bundle == Digest(ofBundle: record.trustedPEM) { rotation.confirmedBy.append(confirming) }
            record.rotation = rotation
        case .trustPairedCluster(let name, let authorities, let known):
            try pairedClusters().trust(authorities, for: name, replacing: known, in: &self, &txn)
            return .done
        }
        try seal(tables.cluster, key: StateKeys.cluster.span.bytes, plaintext: record.encode().span.bytes, in: &txn)
        return .done
    }

    private mutating func advance(
        _ rotation: AuthorityRotation, of record: inout ClusterRecord, in txn: inout WriteTransaction
    ) throws {
        switch rotation.phase {
        case .trusting(let next, let key):
            record.rotation = AuthorityRotation(
                phase: .switching(formerPEM: record.authorityPEM), since: index, confirmedBy: rotation.confirmedBy)
            record.authorityPEM = next
            record.sealedAuthorityKey = key
            // Unused tokens pin the old CA, and an old snapshot contains enough to use such a token or to deceive its
            // holder.
            try revokeUnusedTokens(in: &txn)
            recordSystemEvent("NewAuthorityInUse")
        case .switching: record.rotation = AuthorityRotation(phase: .dropping, since: index)
        case .dropping:
            record.rotation = nil
            recordSystemEvent("OldAuthorityDropped")
        }
    }

    /// Revokes unused join tokens, and tells capabilities to revoke their own unused tokens.
    mutating func revokeUnusedTokens(in txn: inout WriteTransaction) throws {
        for token in try store.joinTokens(in: txn) where token.record.use == nil {
            try delete(tables.joinTokens, key: token.key.span.bytes, in: &txn)
        }
        try notifyObservers(.unusedTokensRevoked, in: &txn)
    }

    private func pairedClusters() throws(StoreFailure) -> any PairedClusters {
        guard let paired = store.schema.pairedClusters else { throw .expired }
        return paired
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
