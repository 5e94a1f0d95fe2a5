/// The codes of the kernel's findings about one node.
package enum NodeFindingCode: String, FindingCode {
    case nodeUnreachable = "node-unreachable"
    case nodeCannotConnect = "node-cannot-connect"
    case nodeSealed = "node-sealed"
    case nodeStarting = "node-starting"
    case nodeLagging = "node-lagging"
    case nodeLeaving = "node-leaving"
    case logConflict = "log-conflict"
    case checkFailed = "check-failed"
    case taskFailing = "task-failing"
    case diskLow = "disk-low"
    case diskHangs = "disk-hangs"
    case diskSlow = "disk-slow"
    case clockWrong = "clock-wrong"
    case apiCertificateExpiring = "api-certificate-expiring"
    case apiCertificateNameMissing = "api-certificate-name-missing"
    case publicNameMissing = "public-name-missing"
    case nodeCertificateExpiring = "node-certificate-expiring"
    case proxyProtocolMismatch = "proxy-protocol-mismatch"

    package static let topic = "Nodes"

    package var entry: FindingEntry {
        switch self {
        case .nodeUnreachable:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node does not answer another.",
                fix: "Start it, or repair the network. If it is lost, run `conclave cluster remove`.")
        case .nodeCannotConnect:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node cannot connect to others that connect to it. If the leader is among them, the node fails \
                    `/health`, and does not count towards a majority.
                    """,
                fix: "Let it connect to their peer addresses: check firewalls, routes and DNS. Stop no other node.")
        case .nodeSealed:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node waits for its keys. A sealed node that you ask knows only this finding.",
                fix: "Run `conclave operator open` on its machine.")
        case .nodeStarting:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: true,
                meaning: """
                    A node has not caught up with its own joining, and has checked nothing yet. Or a leader that has \
                    just started is still comparing the cluster with its backup and its regions.
                    """,
                fix: "Wait. If it stays, check that the leader can reach the node's peer address.")
        case .nodeLagging:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning:
                    """
                    A node has not applied what was committed 10 seconds ago, or has a leader and completes no read. \
                    It is critical if no node completes one.
                    """,
                fix: "Check its disk and its network.")
        case .nodeLeaving:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A removed node still counts as a voter.",
                fix: "Start the nodes that do not answer, or remove those that are lost.")
        case .logConflict:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node has confirmed writes that the others have lost, because a data directory was put back from \
                    an older copy. The node stays out of the cluster.
                    """,
                fix: """
                    Keep its data directory, and [save those \
                    writes](docs/troubleshooting.md#a-node-has-writes-that-the-others-have-lost).
                    """)
        case .checkFailed:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: true,
                meaning: """
                    A check has failed or hung for 10 seconds, or did not succeed while `conclave status` waited for \
                    it. Its earlier findings stay until it works again.
                    """,
                fix: "Read the node's log and check its disk; else restart the node.")
        case .taskFailing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A background task, such as starting rotations or deleting secrets, has failed three times in a \
                    row, and has not succeeded in the 10 seconds since. It does not begin while another finding \
                    explains the failure, such as `no-majority` or `disk-low`.
                    """,
                fix: "Fix the cause that it names. The node retries by itself.")
        case .diskLow:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: "A node has less free space than `reserve-free-bytes`.",
                fix: "Free some space.")
        case .diskHangs:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A write to the log or the state has waited for more than 5 seconds. The node fails `/health` and \
                    hands the leadership over. The others may see only `node-unreachable`.
                    """,
                fix: "Repair the disk.")
        case .diskSlow:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "Five writes of the last minute took more than a second each.",
                fix: "Check the disk, and what else writes to it.")
        case .clockWrong:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A clock is more than five minutes from the majority's.",
                fix: "Set that clock.")
        case .apiCertificateExpiring:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    The certificate for clients is in its last 14 days, or in the last quarter of a shorter life. It \
                    is critical if the certificate has expired, or is not valid yet.
                    """,
                fix: "Replace the files of your own certificate, and send SIGHUP.")
        case .apiCertificateNameMissing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning:
                    "Your own certificate lacks the name that the node advertises, so clients cannot fail over to it.",
                fix: "Add the name to the certificate and send SIGHUP, or set `api-advertise` to a name that it has.")
        case .publicNameMissing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node's certificate lacks a [public name](docs/reference/nodes.md#public-names) that the other \
                    nodes have. It is only advice if just one of several others has the name.
                    """,
                fix: "Add the name to its `tls-names` and restart it, or give it a certificate like the others'.")
        case .nodeCertificateExpiring:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node's certificate for other nodes has less than 3 days left.",
                fix: "Fix the cause that its log names. It then renews the certificate.")
        case .proxyProtocolMismatch:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    In the last 30 seconds, an address in `proxy-protocol-from` sent no valid PROXY header, or another \
                    address sent one. The node closed the connection.
                    """,
                fix: "Make [the balancer and the setting](docs/run/proxies.md#keep-the-callers-address) agree.")
        }
    }
}
