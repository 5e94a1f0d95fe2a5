package import ByteCodec
internal import Raft
package import RecoveryRules

/// What this cluster knows of the recoveries that have split its nodes, on either side (regions.md R34). A restore
/// drops the row. Since ``FeatureLevel/v0_13``.
package struct FormerMembersRow: Equatable, Sendable {
    /// The length of each list. The oldest elements are forgotten.
    package static let countMax = 64

    /// The recoveries that this cluster descends from, oldest first.
    package var recoveries: [MajorityRecovery] = []
    /// The reports that the operator has yet to acknowledge.
    package var returned: ReturnedMembers?
    /// The reports that the operator has acknowledged. A node is here or in ``returned``, never in both.
    var acknowledged: [ReturnedMember] = []
    /// The times of the recoveries that gave up this cluster's nodes, and for which it has stepped down. It does so
    /// once for each, so that a resume lasts.
    package var steppedDownFor: [Timestamp] = []

    package func nextStep(after report: ReturnedMember) -> ReturnedMemberFacts.Step {
        ReturnedMemberFacts(
            reported: report.condition,
            stored: (acknowledged + (returned?.members ?? [])).first(where: report.isOfSameNode)?.condition,
            isStoredAcknowledged: acknowledged.contains(where: report.isOfSameNode),
            isMajorityAcknowledged: acknowledged.contains {
                $0.recoveredAt == report.recoveredAt && $0.condition == .superseded
            }
        ).nextStep
    }

    mutating func record(_ report: ReturnedMember, at time: Timestamp) {
        let step = nextStep(after: report)
        guard step != .ignore else { return }
        acknowledged.removeAll(where: report.isOfSameNode)
        var open = returned?.members.filter { !report.isOfSameNode($0) } ?? []
        if step == .report { open.append(report) } else { acknowledge([report]) }
        returned =
            open.isEmpty
            ? nil : ReturnedMembers(members: open.suffix(Self.countMax), noticedAt: returned?.noticedAt ?? time)
    }

    mutating func acknowledge(_ reports: [ReturnedMember]) {
        acknowledged = (acknowledged + reports).suffix(Self.countMax)
    }
}

extension ReturnedMember {
    fileprivate func isOfSameNode(_ other: ReturnedMember) -> Bool {
        node == other.node && recoveredAt == other.recoveredAt
    }
}

extension FormerMembersRow: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("formerMembers".utf8)
    private static let format: UInt8 = 1

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            recoveries: try reader.list(max: Self.countMax), returned: try reader.read(),
            acknowledged: try reader.list(max: Self.countMax), steppedDownFor: try reader.list(max: Self.countMax))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(list: recoveries)
        bytes.write(returned)
        bytes.write(list: acknowledged)
        bytes.write(list: steppedDownFor)
    }
}

extension StateStore {
    package func formerMembers() throws -> FormerMembersRow { try get(FormerMembersRow.key) ?? FormerMembersRow() }

    /// Nil if no former member has returned, or the operator has acknowledged them all.
    package func returnedMembers() throws -> ReturnedMembers? { try formerMembers().returned }
}
