import ByteCodec
package import Crypto
import Keyring
package import LMDB
package import Raft

/// The registry of nodes at one moment.
package struct ClusterRegistry: Equatable, Sendable {
    package var cluster: ClusterRecord
    /// Every node that there ever was, by ascending id.
    package var nodes: [NodeRecord]
}

/// Queries: each on one snapshot of the last commit, on any thread.
extension StateStore {
    /// nil before ``ClusterCommand/createCluster(_:)``.
    package func clusterRecord() throws -> ClusterRecord? { try environment.read { txn in try clusterRecord(in: txn) } }

    /// Every node that there ever was, removed ones included, by ascending id.
    package func nodes() throws -> [NodeRecord] { try environment.read { txn in try nodes(in: txn) } }

    package func node(_ id: NodeID) throws -> NodeRecord? { try environment.read { txn in try node(id, in: txn) } }

    /// Cluster and nodes of the same commit; nil before ``ClusterCommand/createCluster(_:)``.
    package func clusterRegistry() throws -> ClusterRegistry? {
        try environment.read { txn in
            guard let cluster = try clusterRecord(in: txn) else { return nil }
            return ClusterRegistry(cluster: cluster, nodes: try nodes(in: txn))
        }
    }

    /// Returns the join tokens that are remembered, each with the node that has used it.
    package func joinTokenUses() throws -> [(hash: Digest, createdAt: Timestamp, expiresAt: Timestamp, node: NodeID?)] {
        try environment.read { txn in
            try joinTokens(in: txn).map { (Digest(bytes32: $0.key.span.bytes), $0.record.createdAt, $0.record.expiresAt, $0.record.use?.node) }
        }
    }

    /// Hashes of the join tokens that are remembered, used ones included.
    package func joinTokenHashes() throws -> [Digest] {
        try environment.read { txn in try joinTokens(in: txn).map { Digest(bytes32: $0.key.span.bytes) } }
    }

    // MARK: Within a transaction

    package func clusterRecord(in txn: borrowing some Transaction & ~Copyable) throws -> ClusterRecord? {
        guard let plaintext = try open(tables.cluster, key: StateKeys.cluster.span.bytes, in: txn) else { return nil }
        return try decode(tables.cluster) { try ClusterRecord(decoding: plaintext.span.bytes) }
    }

    func node(_ id: NodeID, in txn: borrowing some Transaction & ~Copyable) throws -> NodeRecord? {
        guard let plaintext = try open(tables.nodes, key: StateKeys.number(id.raw).span.bytes, in: txn) else { return nil }
        return try decode(tables.nodes) { try NodeRecord(decoding: plaintext.span.bytes) }
    }

    package func nodes(in txn: borrowing some Transaction & ~Copyable) throws -> [NodeRecord] {
        try rows(of: tables.nodes, in: txn).map { _, plaintext in
            try decode(tables.nodes) { try NodeRecord(decoding: plaintext.span.bytes) }
        }
    }

    package func activeNodes(in txn: borrowing some Transaction & ~Copyable) throws -> [NodeID] {
        try nodes(in: txn).filter { $0.state == .active }.map(\.id)
    }

    func joinToken(_ hash: Digest, in txn: borrowing some Transaction & ~Copyable) throws -> JoinTokenRecord? {
        guard let plaintext = try open(tables.joinTokens, key: hash.bytes.span.bytes, in: txn) else { return nil }
        return try decode(tables.joinTokens) { try JoinTokenRecord(decoding: plaintext.span.bytes) }
    }

    /// Every token's row, by ascending hash.
    func joinTokens(in txn: borrowing some Transaction & ~Copyable) throws -> [(key: [UInt8], record: JoinTokenRecord)] {
        try rows(of: tables.joinTokens, in: txn).map { key, plaintext in
            (key, try decode(tables.joinTokens) { try JoinTokenRecord(decoding: plaintext.span.bytes) })
        }
    }

    /// The opened rows of a small sealed table, by ascending key.
    private func rows(of table: StateTable, in txn: borrowing some Transaction & ~Copyable) throws -> [(key: [UInt8], plaintext: [UInt8])] {
        var rows: [(key: [UInt8], plaintext: [UInt8])] = []
        try table.raw.forEach(in: txn) { key, sealed in
            let plaintext = try keyring.openRecord(sealed, table: table.name, key: key)
            rows.append((key.withUnsafeBytes { [UInt8]($0) }, plaintext))
            return .continue
        }
        return rows
    }
}
