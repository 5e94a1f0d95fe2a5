import ByteCodec
import Keyring
package import LMDB
import Raft

extension Salvage {
    /// The salvage step for the kernel's tables.
    func salvageKernel() throws {
        let tables = store.tables
        try clear(tables.proposalOrder)
        reportLostRows(
            of: tables.accessKeys,
            content: "access keys of account roots ('conclave operator account root-key' makes a new one)"
        )
        reportLostRows(of: tables.audit, content: "audit anchors and pending audit records")
        reportLostRows(
            of: tables.cluster,
            content: "cluster settings (audit switch, seals, snapshot schedule, identity providers, trusted pods)")
        try recreateAccountRows()
        try recreateRekeyingRow()
    }

    /// Rebuilds a lost rotation row from the keyring's terms. Without the row, a rotation would reuse those terms.
    private func recreateRekeyingRow() throws {
        try store.environment.write { txn in
            guard try !store.contains(Rekeying.key, in: txn), store.keyring.terms.upperBound > 1 else { return }
            var rekeying = Rekeying()
            rekeying.oldestTerm = store.keyring.terms.lowerBound
            rekeying.newestTerm = store.keyring.terms.upperBound
            try seal(rekeying.encoded, in: store.tables.cluster, key: Rekeying.prefix, &txn)
        }
    }

    /// Recreates lost account rows from the rows that refer to the account. An account's row holds only its creation
    /// date.
    private func recreateAccountRows() throws {
        var accounts = Set(try store.accessKeys().map(\.account))
        func collectAccount(_ key: [UInt8]) {
            if let account = AccountID(rawValue: key.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }) {
                accounts.insert(account)
            }
        }
        missingRows(store.tables.accounts).keys.forEach(collectAccount)
        try forEachKey(store.tables.identities) { key, _ in collectAccount(key) }
        try store.environment.write { txn in for account in accounts { try recreateAccountRow(account, in: &txn) } }
    }

    /// Recreates an account's row if it is lost.
    package func recreateAccountRow(_ account: AccountID, in txn: inout WriteTransaction) throws {
        let key = StateKeys.account(account).array
        guard try !store.tables.accounts.raw.contains(key.span.bytes, in: txn) else { return }
        try seal(
            AccountRecord(createdAt: Timestamp(millisecondsSince1970: 0)).encode(), in: store.tables.accounts, key: key,
            &txn)
    }

    /// Gives a state that has lost its ``ClusterRecord`` a new certificate authority.
    package func replaceAuthority(pem: String, sealedKey: [UInt8], at time: Timestamp) throws {
        // If node rows are lost, skips far past the known IDs: the newest nodes may be among them, and an ID must never
        // be reused.
        let nextNodeID = NodeID(
            (try store.nodes().last?.id.raw ?? 0) + (missingRows(store.tables.nodes).isEmpty ? 1 : 1_000))
        let record = ClusterRecord(
            region: store.scope.region, createdAt: time, authorityPEM: pem, sealedAuthorityKey: sealedKey,
            nextNodeID: nextNodeID, generation: 1)
        try store.environment.write { txn in
            try seal(record.encode(), in: store.tables.cluster, key: StateKeys.cluster.array, &txn)
        }
        reportLoss("certificate authority", "is lost and was replaced; clients must trust the new one")
    }
}
