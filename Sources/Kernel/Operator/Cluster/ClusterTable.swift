internal import CommandLine
internal import Node

/// Formats the cluster's status as a human-readable table.
enum ClusterTable {
    private enum Column: String, CaseIterable {
        case id = "ID"
        case peers = "PEERS"
        case clients = "CLIENTS"
        case role = "ROLE"
        case term = "TERM"
        case applied = "APPLIED"
        case lag = "LAG"
        case diskFree = "DISK FREE"
        case certificateDays = "CERT DAYS"
        case version = "VERSION"
    }

    static func text(_ status: ClusterStatus) -> ColouredText {
        func number(_ value: (some BinaryInteger)?) -> String { value.map { "\($0)" } ?? "-" }
        let rows = status.nodes.map { row in
            [
                "\(row.id)", row.peerAddress, row.apiAddress,
                role(row) + (row.state == .active ? "" : " (\(row.state.rawValue))"), number(row.term),
                number(row.applied), number(row.lag),
                row.diskFreeBytes.map { "\($0 >> 20) MiB\(row.diskLow == true ? " LOW" : "")" } ?? "-",
                number(row.certificateDays), row.version,
            ]
        }
        let leader = status.leader.map { "node \($0)" } ?? "none"
        let table = TextTable.coloured(Column.allCases.map(\.rawValue), rows) { row, column in
            colour(of: status.nodes[row], in: Column.allCases[column])
        }
        let health = ColouredText(
            status.health.rawValue, status.health == .healthy ? .good : status.health == .degraded ? .warning : .bad)
        return
            "\(table)\nCluster \(status.clusterID), region \(status.region): \(health). Leader: \(leader). \(notices(status))"
    }

    private static func colour(of row: ClusterStatus.NodeRow, in column: Column) -> ColouredText.Colour? {
        switch column {
        case .role:
            !row.isReachable || row.passesBarrier == false
                ? .bad : row.leader != nil && row.voter && row.state == .active ? .good : .warning
        case .diskFree: row.diskLow == true ? .bad : nil
        default: nil
        }
    }

    private static func notices(_ status: ClusterStatus) -> String {
        UpgradeReport(status).summary + "\n"
            + (Finding.upgradeNeeded(status).map { $0.text + "\n" } ?? faultToleranceNotice(status))
            + (status.keys.progressMessage.map { $0 + "\n" } ?? "")
            + auditNotices(status.nodes) + clockNotices(status.nodes)
            + sealedNotices(status.nodes) + hungDiskNotices(status.nodes)
            + connectionNotices(status.nodes) + (status.authorityRotation.map { $0.summary + "\n" } ?? "")
    }

    private static func connectionNotices(_ rows: [ClusterStatus.NodeRow]) -> String {
        rows.compactMap { row in
            row.cannotConnectTo.map { "Node \(row.id) cannot connect to \(ClusterFindings.describeNodes($0)).\n" }
        }.joined()
    }

    private static func sealedNotices(_ rows: [ClusterStatus.NodeRow]) -> String {
        rows.filter { $0.sealed == true }.map {
            "Node \($0.id) waits for its keys. Run 'conclave operator open' on its machine.\n"
        }.joined()
    }

    private static func hungDiskNotices(_ rows: [ClusterStatus.NodeRow]) -> String {
        rows.filter { $0.diskHangs == true }.map { "The disk of node \($0.id) hangs, so the node serves no clients.\n" }
            .joined()
    }

    private static func clockNotices(_ rows: [ClusterStatus.NodeRow]) -> String {
        let wrongClockNotices = rows.filter { $0.clockVerdict == .wrong }.map {
            "The clock of node \($0.id) is more than five minutes from the majority's. The node takes no writes until you set it.\n"
        }
        let isDisputed = rows.contains { $0.clockVerdict == .disputed }
        return wrongClockNotices.joined()
            + (isDisputed
                ? "No majority of the nodes agrees on the time. Writes are refused until you set the clocks.\n" : "")
    }

    /// Lists the nodes whose audit trail is failing, and those that keep none while other nodes do.
    private static func auditNotices(_ rows: [ClusterStatus.NodeRow]) -> String {
        let isAudited = rows.contains { $0.audit == .on || $0.audit == .failing }
        return rows.map { row in
            switch row.audit {
            case .failing: "Node \(row.id) cannot write its audit trail. Its log says why.\n"
            case .off where isAudited:
                "Node \(row.id) keeps no audit trail, and others do. 'conclave status' says what to do.\n"
            default: ""
            }
        }.joined()
    }

    /// Describes a node's role for an operator.
    private static func role(_ row: ClusterStatus.NodeRow) -> String {
        switch row.role {
        case .unreachable: row.sealed == true ? "sealed" : "does not answer"
        case _ where row.verification?.damage != nil: "damaged"
        case .learner: "catching up"
        case .recovering: "repairs its log"
        case .retired: "removed"
        case _ where row.conflictIndex != nil: "log conflict"
        // This covers candidates, pre-candidates, and followers that have lost their leader.
        case _ where row.leader == nil: "looks for a leader"
        case _ where row.passesBarrier == false: "serves no reads"
        default: row.role.rawValue
        }
    }

    /// Describes how many more node failures the cluster can tolerate.
    private static func faultToleranceNotice(_ status: ClusterStatus) -> String {
        switch (status.health, status.toleratedLosses) {
        case (.noQuorum, _) where status.hasAnsweringMajority:
            "It serves again when more than half of the voting nodes reach each other and have a leader.\n"
        case (.noQuorum, _): "It serves again when more than half of the voting nodes answer.\n"
        case (_, 0?): "No further node may be lost, or the cluster stops serving.\n"
        case (_, 1?): "One more node may be lost.\n"
        case (_, let count?): "\(count) more nodes may be lost.\n"
        case (_, nil): ""
        }
    }
}

extension ClusterStatus.NodeRow {
    var clockVerdict: ClockVerdict? { clock.flatMap(ClockVerdict.init(rawValue:)) }
}
