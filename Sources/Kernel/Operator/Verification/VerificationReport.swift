internal import Encodings
internal import Node

/// The verification status of one node's state file, in `conclave cluster status`.
struct NodeVerification: Codable, Equatable, Sendable {
    enum Comparison: String, Codable, Sendable {
        case equal
        case differs
        /// No other node that keeps checksums is reachable, or none has been at the same log entry yet.
        case notCompared = "not compared"
    }

    /// When a verification last passed, as RFC 3339.
    var verifiedAt: String?
    var comparison = Comparison.notCompared
    /// The nodes whose state differs from this node's. This member and the following ones are nil if there is nothing
    /// to report.
    var differsFrom: [UInt64]?
    /// True if a majority agrees on a different state, so that the node serves no clients.
    var outvoted: Bool?
    /// Why the last verification was inconclusive.
    var failure: String?
    /// The cause of the damage to the node's state.
    var damage: String?
    /// Why the repair of that damage is blocked.
    var blockedReason: String?

    var isHealthy: Bool { comparison != .differs && outvoted == nil && damage == nil }
}

extension NodeVerification {
    init(_ integrity: NodeStatus.Integrity) {
        self.init(
            verifiedAt: integrity.verifiedAt.map { UTCTime(millisecondsSince1970: $0).text.prefix(19) + "Z" },
            comparison: !integrity.differsFrom.isEmpty ? .differs : integrity.equalTo.isEmpty ? .notCompared : .equal,
            differsFrom: integrity.differsFrom.isEmpty ? nil : integrity.differsFrom,
            outvoted: integrity.isOutvoted ? true : nil,
            failure: integrity.failure, damage: integrity.damage, blockedReason: integrity.blockedReason)
    }
}

/// The verification status of all nodes, in `conclave status`.
struct ClusterVerification: Codable, Sendable {
    /// The oldest of the reachable nodes' latest verification times.
    let verifiedAt: String
    /// `equal` only if every node was verified and found equal.
    let comparison: NodeVerification.Comparison
    /// The nodes that do not answer, are damaged, or run a release without verification.
    let unverified: [UInt64]
    let notCompared: [UInt64]

    /// - Returns: Nil if no node reports a verification.
    init?(_ rows: [ClusterStatus.NodeRow]) {
        let verifiedRows = rows.filter { $0.verification?.verifiedAt != nil && $0.verification?.damage == nil }
        guard let oldest = verifiedRows.compactMap(\.verification?.verifiedAt).min() else { return nil }
        verifiedAt = oldest
        unverified = rows.map(\.id).filter { id in !verifiedRows.contains { $0.id == id } }
        notCompared = verifiedRows.filter { $0.verification?.comparison == .notCompared }.map(\.id)
        let differs = rows.contains { $0.verification?.comparison == .differs }
        comparison = differs ? .differs : unverified.isEmpty && notCompared.isEmpty ? .equal : .notCompared
    }

    var summaryLine: String {
        let exceptionClause = unverified.isEmpty ? "" : ", except on \(ClusterFindings.describeNodes(unverified))"
        let comparisonClause =
            switch comparison {
            case .equal: "equal on all nodes"
            case .differs: "differs between nodes"
            case .notCompared: "not compared on \(ClusterFindings.describeNodes((unverified + notCompared).sorted()))"
            }
        return "Stored data: verified at \(verifiedAt)\(exceptionClause); \(comparisonClause)."
    }
}
