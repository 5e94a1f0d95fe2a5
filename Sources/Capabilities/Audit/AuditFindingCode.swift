internal import Operator

/// The codes of the findings that this capability reports.
enum AuditFindingCode: String, FindingCode {
    case auditOff = "audit-off"
    case auditOffOnNode = "audit-off-on-node"
    case auditFailing = "audit-failing"
    case auditDamaged = "audit-damaged"
    case auditNotForwarded = "audit-not-forwarded"
    case auditHistoryShort = "audit-history-short"
    case auditNotCopied = "audit-not-copied"
    case auditCopyFailing = "audit-copy-failing"
    case auditCopyDamaged = "audit-copy-damaged"

    static let topic = "The audit trail"

    var entry: FindingEntry {
        switch self {
        case .auditOff:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The cluster's [audit trail is off](docs/run/audit.md#switch-it-on-or-off).",
                fix: "Run `conclave audit enable`.")
        case .auditOffOnNode:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node has the setting `audit: false`.",
                fix: "Remove the setting, and restart the node.")
        case .auditFailing:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node [cannot write its trail](docs/run/audit.md#when-the-trail-cannot-be-written).",
                fix: "Free some space, or fix the disk.")
        case .auditDamaged:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "Records of a node were changed or removed, or cannot be read.",
                fix: "Run [`conclave audit repair`](docs/run/audit.md#repair-a-damaged-file) on that node.")
        case .auditNotForwarded:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    The [sink, syslog server](docs/run/audit.md#forward-it) or \
                    [archive](docs/run/audit.md#archive-it-in-s3) has accepted no waiting record for 15 seconds, or \
                    still lacks records of a node that is removed or down.
                    """,
                fix: "Fix the receiver, or the node's setting.")
        case .auditHistoryShort:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node [deletes records](docs/run/audit.md#how-long-it-is-kept) before `audit-keep-days`, because \
                    of `audit-keep-bytes`.
                    """,
                fix: "Set the size that the finding names, or lower `audit-keep-days`.")
        case .auditNotCopied:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    For 15 seconds, too few nodes have had a [copy](docs/run/audit.md#copies) of a node's newest \
                    records.
                    """,
                fix:
                    "Start the nodes that are down, remove any `audit-copy-keep-bytes: 0` from the others and restart those, and fix `audit-copy-failing`."
            )
        case .auditCopyFailing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A node cannot store its copies of the other nodes' trails.",
                fix: "Free some space, or fix the disk.")
        case .auditCopyDamaged:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A search, `audit verify` or the daily check has found damage in a node's copies.",
                fix: "Run [`conclave audit repair`](docs/run/audit.md#repair-a-damaged-file) on that node.")
        }
    }
}
