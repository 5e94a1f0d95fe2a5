internal import AuditTrail
internal import State

struct AuditOverview: Codable, Sendable {
    struct Member: Codable, Sendable {
        let id: UInt64
        let isRemoved: Bool
        let anchor: AuditAnchor
        /// In milliseconds since 1970, as is `removedAt`.
        let addedAt: Int64
        var removedAt: Int64?
    }

    let region: String
    let members: [Member]
    /// False if no quorum has confirmed that these anchors are the latest.
    let isCurrent: Bool
    /// The copies that the responding nodes hold of each other's chains.
    let copies: [StoredChain]
    /// The trails that a cluster-wide search reads, by ``ChainID/key``.
    let searched: [UInt64]
    /// True if every node names the access key behind a session in its records; otherwise nil.
    var recordsSessionSources: Bool?
    /// Only sent, as is `findsRegionGaps`: commands of release 0.13.0 read them.
    var countsKmsReads = true
    var findsRegionGaps = true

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
