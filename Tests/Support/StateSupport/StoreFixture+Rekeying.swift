import ByteCodec
import Keyring
import Testing

import struct Raft.NodeID

@testable import State

/// The leader of a cluster of one node, which waits for nobody.
extension StoreFixture {
    /// Like `createCluster()`, with a key of the authority that the sweep can open.
    func createClusterWithSealedKey() throws {
        let (table, key) = ClusterRecord.authorityKeyPlace
        let sealed = try store.keyring.sealRecord(key.span.bytes, table: table, key: key.span.bytes, revision: 1, term: 1)
        _ = try cluster(.createCluster(CreateCluster(authorityPEM: "CA", sealedAuthorityKey: sealed, firstNode: .of("first"))))
    }

    func advanceRekeying() throws -> Outcome { try apply(.rekey(.advance(from: try store.rekeying().since, nextNode: NodeID(2)))) }

    /// Goes on with the rotation of the cluster's keys, or begins one.
    func rekey(keyFile: String, until isReached: (Rekeying) -> Bool) throws {
        if try store.rekeying().phase == .idle { try apply(.rekey(.ask)) }
        while case let state = try store.rekeying(), !isReached(state) {
            if state.phase == .asked {
                try apply(.rekey(.reserve(term: state.newestTerm + 1)))
                try store.keyring.makeKeys(term: state.newestTerm + 1, at: keyFile)
                continue
            }
            if state.phase == .forgetting { try store.keyring.forgetKeys(before: state.oldestTerm, at: keyFile) }
            let outcome = try state.sweep.map { try apply(.rekey(.sweep($0.table))) } ?? advanceRekeying()
            try #require(outcome == .done)
        }
    }
}
