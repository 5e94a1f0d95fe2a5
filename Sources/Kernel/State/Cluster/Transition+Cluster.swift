import ByteCodec
package import Crypto
package import LMDB
package import Raft

/// The registry of nodes.
extension Transition {
    mutating func execute(_ command: ClusterCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .createCluster(let members): try createCluster(members, in: &txn)
        case .createJoinToken(let hash, let expiresAt): try createJoinToken(hash, expiresAt: expiresAt, in: &txn)
        case .revokeJoinToken(let hash): try revokeJoinToken(hash, in: &txn)
        case .admitNode(let tokenHash, let node): try admitNode(node, tokenHash: tokenHash, in: &txn)
        case .updateNode(let members): try updateNode(members, in: &txn)
        case .removeNode(let id): try removeNode(id, in: &txn)
        case .refound(let founder): try refound(by: founder, in: &txn)
        case .authority(let command): try execute(command, in: &txn)
        }
    }

    private mutating func revokeJoinToken(_ hash: Digest, in txn: inout WriteTransaction) throws -> Outcome {
        guard let token = try store.joinToken(hash, in: txn) else { throw StoreFailure.cluster(.joinTokenUnknown) }
        guard token.use == nil else { throw StoreFailure.cluster(.joinTokenUsed) }
        try delete(tables.joinTokens, key: hash.bytes.span.bytes, in: &txn)
        return .done
    }

    private mutating func createCluster(_ command: CreateCluster, in txn: inout WriteTransaction) throws -> Outcome {
        guard try store.clusterRecord(in: txn) == nil else { throw StoreFailure.cluster(.clusterAlreadyExists) }
        let cluster = ClusterRecord(
            region: store.scope.region, createdAt: mutation.at, authorityPEM: command.authorityPEM,
            sealedAuthorityKey: command.sealedAuthorityKey, nextNodeID: NodeID(1), generation: 0)
        return .node(try add(command.firstNode, to: cluster, in: &txn))
    }

    // MARK: Joining

    private mutating func createJoinToken(_ hash: Digest, expiresAt: Timestamp, in txn: inout WriteTransaction) throws -> Outcome {
        _ = try cluster(in: txn)
        guard try store.joinToken(hash, in: txn) == nil else { throw StoreFailure.cluster(.joinTokenAlreadyExists) }
        let tokens = try store.joinTokens(in: txn)
        let forgotten = tokens.filter { $0.record.forgottenAt <= mutation.at }
        guard tokens.count - forgotten.count < StateLimits.joinTokensMax else { throw StoreFailure.cluster(.tooManyJoinTokens) }
        for token in forgotten { try delete(tables.joinTokens, key: token.key.span.bytes, in: &txn) }
        let record = JoinTokenRecord(createdAt: mutation.at, expiresAt: expiresAt)
        try seal(tables.joinTokens, key: hash.bytes.span.bytes, plaintext: record.encode().span.bytes, in: &txn)
        return .done
    }

    private mutating func admitNode(_ node: NewNode, tokenHash: Digest, in txn: inout WriteTransaction) throws -> Outcome {
        let cluster = try cluster(in: txn)
        guard var token = try store.joinToken(tokenHash, in: txn) else { throw StoreFailure.cluster(.joinTokenUnknown) }
        // Before the expiry: a joiner whose answer was lost is let in once, at whatever time it comes back.
        if let use = token.use {
            guard use.publicKey == node.publicKey else { throw StoreFailure.cluster(.joinTokenUsed) }
            guard try store.node(use.node, in: txn)?.state == .active else { throw StoreFailure.cluster(.nodeRemoved(use.node)) }
            return .node(use.node)
        }
        guard mutation.at < token.expiresAt else { throw StoreFailure.cluster(.joinTokenExpired) }
        // It may come back with another token, too: it is the same node.
        let earlier = try store.joinTokens(in: txn).lazy.compactMap(\.record.use).first { $0.publicKey == node.publicKey }
        if let earlier {
            guard try store.node(earlier.node, in: txn)?.state == .active else { throw StoreFailure.cluster(.nodeRemoved(earlier.node)) }
        } else {
            try checkUnused(node.publicKey, in: txn)
        }
        let use = earlier ?? JoinTokenRecord.Use(node: cluster.nextNodeID, publicKey: node.publicKey)
        token.use = use
        try seal(tables.joinTokens, key: tokenHash.bytes.span.bytes, plaintext: token.encode().span.bytes, in: &txn)
        return .node(earlier == nil ? try add(node, to: cluster, in: &txn) : use.node)
    }

    /// Gives a node the next id.
    package mutating func add(_ node: NewNode, to cluster: ClusterRecord, in txn: inout WriteTransaction) throws -> NodeID {
        let id = cluster.nextNodeID
        let record = NodeRecord(
            id: id, name: node.name, peerAddress: node.peerAddress, apiAddress: node.apiAddress, publicKeys: [node.publicKey],
            addedAt: mutation.at, state: .active, version: node.version)
        var next = cluster
        next.nextNodeID = NodeID(id.raw + 1)
        try save(record, in: next, in: &txn)
        return id
    }

    // MARK: Changing

    private mutating func updateNode(_ command: UpdateNode, in txn: inout WriteTransaction) throws -> Outcome {
        let cluster = try cluster(in: txn)
        guard var node = try store.node(command.id, in: txn) else { throw StoreFailure.cluster(.nodeNotFound(command.id)) }
        guard node.state == .active else { throw StoreFailure.cluster(.nodeRemoved(command.id)) }
        let old = node
        if let keys = command.keys {
            guard node.publicKeys.contains(keys.current) else { throw StoreFailure.cluster(.nodeKeyUnknown) }
            if !node.publicKeys.contains(keys.next) { try checkUnused(keys.next, in: txn) }
            node.publicKeys = keys.current == keys.next ? [keys.next] : [keys.current, keys.next]
        }
        if let address = command.peerAddress { node.peerAddress = address }
        if let address = command.apiAddress { node.apiAddress = address }
        if let version = command.version { node.version = version }
        if node != old { try save(node, in: cluster, in: &txn) }
        return .done
    }

    private mutating func removeNode(_ id: NodeID, in txn: inout WriteTransaction) throws -> Outcome {
        let cluster = try cluster(in: txn)
        guard var node = try store.node(id, in: txn) else { throw StoreFailure.cluster(.nodeNotFound(id)) }
        guard node.state == .active else { return .done }
        guard try store.nodes(in: txn).contains(where: { $0.state == .active && $0.id != id }) else { throw StoreFailure.cluster(.lastNode) }
        node.state = .removed(at: mutation.at)
        try save(node, in: cluster, in: &txn)
        return .done
    }

    private mutating func refound(by founder: Founder, in txn: inout WriteTransaction) throws -> Outcome {
        _ = try cluster(in: txn)
        switch founder {
        case .survivor(let id): guard try store.node(id, in: txn) != nil else { throw StoreFailure.cluster(.nodeNotFound(id)) }
        case .newcomer(let node):
            try checkUnused(node.publicKey, in: txn)
            try notifyObservers(.restored, in: &txn)
        }
        for token in try store.joinTokens(in: txn) { try delete(tables.joinTokens, key: token.key.span.bytes, in: &txn) }
        try notifyObservers(.refounded(isRestored: founder.isNewcomer), in: &txn)
        for var node in try store.nodes(in: txn) {
            let stays = founder == .survivor(node.id)
            guard stays != (node.state == .active) else { continue }
            node.state = stays ? .active : .removed(at: mutation.at)
            try save(node, in: try cluster(in: txn), in: &txn)
        }
        switch founder {
        case .survivor(let id): return .node(id)
        case .newcomer(let node): return .node(try add(node, to: try cluster(in: txn), in: &txn))
        }
    }

    // MARK: Rows

    package func cluster(in txn: borrowing WriteTransaction) throws -> ClusterRecord {
        guard let cluster = try store.clusterRecord(in: txn) else { throw StoreFailure.cluster(.clusterNotFound) }
        return cluster
    }

    /// No key serves two nodes, and none of a removed node serves again.
    package func checkUnused(_ publicKey: Digest, in txn: borrowing WriteTransaction) throws {
        for node in try store.nodes(in: txn) where node.publicKeys.contains(publicKey) {
            throw StoreFailure.cluster(node.state == .active ? .nodeKeyTaken(node.id) : .nodeRemoved(node.id))
        }
    }

    package mutating func save(_ node: NodeRecord, in cluster: ClusterRecord, in txn: inout WriteTransaction) throws {
        var cluster = cluster
        cluster.generation += 1
        try seal(tables.cluster, key: StateKeys.cluster.span.bytes, plaintext: cluster.encode().span.bytes, in: &txn)
        try seal(tables.nodes, key: StateKeys.number(node.id.raw).span.bytes, plaintext: node.encode().span.bytes, in: &txn)
    }
}
