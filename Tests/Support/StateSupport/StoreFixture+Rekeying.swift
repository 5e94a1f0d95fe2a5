import ByteCodec
import Keyring
import Testing

import struct Raft.NodeID

@testable import State

/// Acts as the leader of a single-node cluster, which need not wait for other nodes.
extension StoreFixture {
    /// Like `createCluster()`, but with a properly sealed CA key that the sweep can open.
    func createClusterWithSealedKey() throws {
        let (table, key) = ClusterRecord.authorityKeyPlace
        let sealed = try store.keyring.sealRecord(
            key.span.bytes, table: table, key: key.span.bytes, revision: 1, term: 1)
        _ = try cluster(
            .createCluster(CreateCluster(authorityPEM: "CA", sealedAuthorityKey: sealed, firstNode: .of("first"))))
    }

    func advanceRekeying() throws -> Outcome {
        try apply(.rekey(.advancePhase(from: try store.rekeying().phaseStartIndex, nextNode: NodeID(2))))
    }

    /// Runs the rotation of the cluster's keys until `isReached` holds. Starts a rotation if none is in progress.
    func rekey(keyFile: String, until isReached: (Rekeying) -> Bool) throws {
        if try store.rekeying().phase == .idle { try apply(.rekey(.requestRotation)) }
        while case let state = try store.rekeying(), !isReached(state) {
            if state.phase == .asked {
                try apply(.rekey(.reserveKeyTerm(term: state.newestTerm + 1)))
                try store.keyring.generateKeys(term: state.newestTerm + 1, at: keyFile)
                continue
            }
            if state.phase == .forgetting { try store.keyring.destroyKeys(before: state.oldestTerm, at: keyFile) }
            let outcome = try state.sweepCursor.map { try apply(.rekey(.sweep($0.table))) } ?? advanceRekeying()
            try #require(outcome == .done)
        }
    }
}
