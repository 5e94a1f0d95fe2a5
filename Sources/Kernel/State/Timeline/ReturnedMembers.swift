package import ByteCodec
package import Raft
package import RecoveryRules

/// The report of one node that a recovery gave up, and that has reached the recovered cluster since.
package struct ReturnedMember: Equatable, Sendable {
    package var node: NodeID
    /// The ``MajorityRecovery/time``.
    package var recoveredAt: Timestamp
    package var condition: FormerMemberCondition

    package init(node: NodeID, recoveredAt: Timestamp, condition: FormerMemberCondition) {
        self.node = node
        self.recoveredAt = recoveredAt
        self.condition = condition
    }
}

/// The former members whose changes the operator has yet to rescue (regions.md R34).
package struct ReturnedMembers: Equatable, Sendable {
    /// Never empty.
    package var members: [ReturnedMember]
    package var noticedAt: Timestamp

    package init(members: [ReturnedMember], noticedAt: Timestamp) {
        self.members = members
        self.noticedAt = noticedAt
    }

    package var nodes: [NodeID] { members.map(\.node).sorted() }

    /// Whether they are known to form a majority of their cluster.
    package var isMajority: Bool { has(.superseded) || has(.serving) }

    /// Says who has returned, and in what condition.
    package var text: String {
        let list = nodes.map(\.description).joined(separator: ", ")
        let returned =
            nodes.count == 1
            ? "Node \(list), which 'conclave cluster recover' gave up, has returned. "
            : "Nodes \(list), which 'conclave cluster recover' gave up, have returned. "
        let condition =
            switch mostUrgentCondition {
            case .serving: "The old cluster has a majority and SERVES CLIENTS beside this one."
            case .unknown:
                "A node that runs an earlier release, or is being repaired, cannot be told of the recovery, so the old cluster may "
                    + "SERVE CLIENTS beside this one."
            case .superseded: "The old cluster has a majority. It is superseded, and refuses clients."
            case .alone: "The old cluster has no majority, and refuses clients."
            }
        return returned + condition + " It may have the only copy of writes and revocations, so keep its data."
    }

    /// The steps that bring the former members' changes into this cluster. They precede `operator resume`.
    package var rescueText: String {
        let node = members.last { $0.condition == mostUrgentCondition }.map { "node \($0.node)" } ?? "an old node"
        let rescue = "copy the missing writes to this cluster, and repeat the revocations"
        let byStatus = "Run 'conclave status' on \(node), and follow its fix: \(rescue)."
        let byExport =
            "On \(node), list the writes with 'conclave audit export --data-dir ITS_DIRECTORY | grep readOnly.:false'. "
            + "Then \(rescue). Save a snapshot of the old cluster, and stop it."
        return switch mostUrgentCondition {
        case .superseded, .alone: byStatus
        case .serving:
            "If the recovery was a mistake, stop this cluster. Otherwise keep all clients away from the old one. "
                + byExport
        case .unknown:
            "Keep all clients away from the old nodes. They refuse clients once you upgrade them, or their repair ends. "
                + byExport
        }
    }

    private func has(_ condition: FormerMemberCondition) -> Bool { members.contains { $0.condition == condition } }

    private var mostUrgentCondition: FormerMemberCondition {
        [.serving, .unknown, .superseded].first(where: has) ?? .alone
    }
}

extension ReturnedMember: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        node = NodeID(try reader.number())
        recoveredAt = try reader.read()
        guard let condition = FormerMemberCondition(rawValue: try reader.number()) else { throw .unknownValue }
        self.condition = condition
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(node.raw)
        bytes.write(recoveredAt)
        bytes.write(condition.rawValue)
    }
}

extension ReturnedMembers: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(members: try reader.list(max: FormerMembersRow.countMax), noticedAt: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(list: members)
        bytes.write(noticedAt)
    }
}
