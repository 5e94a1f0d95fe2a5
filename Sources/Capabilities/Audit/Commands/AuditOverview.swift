internal import AuditTrail
internal import State

struct AuditOverview: Codable, Sendable {
    struct Member: Codable, Sendable {
        let id: UInt64
        let isRemoved: Bool
        let anchor: AuditAnchor
        /// In milliseconds since 1970. Nil from a node before release 0.12.0, as is `removedAt`.
        let addedAt: Int64?
        var removedAt: Int64?
    }

    let region: String
    let members: [Member]
    /// False if no quorum has confirmed that these anchors are the latest.
    let isCurrent: Bool
    /// The copies that the responding nodes hold of each other's chains. Nil from a node of release 0.8.0, as is
    /// `searched`.
    let copies: [StoredChain]?
    /// The stored form of `trails`.
    let searched: [UInt64]?
    /// True if all nodes count a parameter's decryption by KMS as a read. Nil from a node before release 0.12.0.
    var countsKmsReads: Bool?
    /// Nil from a node before release 0.13.0.
    var findsRegionGaps: Bool?

    /// The trails that a cluster-wide search reads, by ``ChainID/key``.
    var trails: [UInt64] { searched ?? members.filter { !$0.isRemoved }.map(\.id) }

    func anchor(of node: UInt64) -> AuditAnchor { members.first { $0.id == node }?.anchor ?? AuditAnchor() }
}

struct SecretSummary: Codable, Sendable {
    let arn: String
    let account: String
    let name: String
    let createdAt: Int64
    /// The start of the day of the last read. The state tracks this even without an audit trail.
    let lastReadOn: Int64?
    let isDeleted: Bool
    /// Labels by version ID.
    let labels: [String: [String]]
}
