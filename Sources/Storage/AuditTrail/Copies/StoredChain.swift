package import AuditRecords

/// Identifies a chain of audit records, regardless of which node holds its files.
package struct ChainID: Hashable, Codable, Sendable {
    /// The node that wrote the chain.
    package let node: UInt64
    /// Nil for the node's current chain. Otherwise identifies a branch: records that the node once had, and that only
    /// copies still have.
    package let branch: UInt64?

    package init(node: UInt64, branch: UInt64? = nil) {
        self.node = node
        self.branch = branch
    }

    /// Derives the branch number from a record's hash, so that all holders agree on it. It is far above any node ID.
    init(node: UInt64, branchAt record: ChainHead) { self.init(node: node, branch: record.link.high >> 2 | 1 << 62) }

    /// The number that identifies the chain in searches.
    package var key: UInt64 { branch ?? node }

    /// The name of the directory that holds a copy of the chain.
    package var directoryName: String { "node-\(node)" + (branch.map { "-lost-\(String($0, radix: 16))" } ?? "") }

    init?(directoryName: String) {
        let parts = directoryName.split(separator: "-")
        guard parts.count > 1, let node = UInt64(parts[1]) else { return nil }
        self.init(node: node, branch: parts.count == 4 ? UInt64(parts[3], radix: 16) : nil)
        guard self.directoryName == directoryName else { return nil }
    }
}

/// Describes the part of a chain that one node stores, as the original or as a copy.
package struct StoredChain: Equatable, Codable, Sendable {
    package let chain: ChainID
    /// The ID of the node that stores the files.
    package let holder: UInt64
    /// The number of the first stored record.
    package let first: UInt64
    package let head: ChainHead
    /// The time of a copy's last record, in milliseconds since 1970.
    package let lastTime: Int64?
    /// Whether the stored chain differs from its anchor: the chain head that the replicated state records.
    package let contradictsAnchor: Bool

    package init(
        _ chain: ChainID, holder: UInt64, first: UInt64, head: ChainHead, lastTime: Int64? = nil,
        contradictsAnchor: Bool = false
    ) {
        self.chain = chain
        self.holder = holder
        self.first = first
        self.head = head
        self.lastTime = lastTime
        self.contradictsAnchor = contradictsAnchor
    }

    package var isOriginal: Bool { holder == chain.node && chain.branch == nil }
    package var isEmpty: Bool { first > head.count }

    package func isBetter(than other: StoredChain) -> Bool {
        contradictsAnchor == other.contradictsAnchor ? head.count > other.head.count : other.contradictsAnchor
    }
}
