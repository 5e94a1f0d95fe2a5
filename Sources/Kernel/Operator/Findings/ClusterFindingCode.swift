/// The codes of the kernel's findings about the cluster as a whole.
package enum ClusterFindingCode: String, FindingCode {
    case noMajority = "no-majority"
    case noLeader = "no-leader"
    case noSpareNode = "no-spare-node"
    case callerThrottled = "caller-throttled"
    case connectionsDropped = "connections-dropped"
    case clocksDisputed = "clocks-disputed"
    case clockJumped = "clock-jumped"
    case authorityExpiring = "authority-expiring"
    case keyRotationStuck = "key-rotation-stuck"
    case authorityRotationStuck = "authority-rotation-stuck"
    case authorityRotationUnfinished = "authority-rotation-unfinished"
    case upgradeUnfinished = "upgrade-unfinished"
    case upgradeHeld = "upgrade-held"
    case clusterIsCopy = "cluster-is-copy"
    case clusterReverted = "cluster-reverted"
    case clusterSuperseded = "cluster-superseded"
    case formerMembersReturned = "former-members-returned"

    package static let topic = "The cluster"

    package var entry: FindingEntry {
        switch self {
        case .noMajority:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: "A node has no leader, and reaches no more than half of the voting nodes, itself included.",
                fix: """
                    Start the others, repair the network, or give it their [new \
                    addresses](docs/run/operate.md#change-the-addresses). If they are lost, \
                    [recover](docs/run/emergencies.md#a-majority-of-the-nodes-is-lost).
                    """)
        case .noLeader:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: "A majority answers, but none of it has a leader.",
                fix: "Fix the findings on disks and clocks, and check the links between all nodes.")
        case .noSpareNode:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The cluster stops serving if it loses one more node.",
                fix: "Bring back missing nodes, or run `conclave cluster add`.")
        case .callerThrottled:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    The named caller has been [throttled](docs/use/clients.md#admission-control) for 10 seconds.
                    """,
                fix: "Slow it down, or raise `requests-per-second-max` or `watchers-max`.")
        case .connectionsDropped:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    In the last 30 seconds, the node has [closed connections](docs/use/clients.md#connections) to make \
                    room for other clients.
                    """,
                fix: "Fix or block the client that the log names. For `connection-limit`, raise `connections-max`.")
        case .clocksDisputed:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: "No majority agrees on the time.",
                fix: "Set all clocks.")
        case .clockJumped:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    The clocks have [jumped by more than a day](docs/run/operate.md#when-all-clocks-jump), so \
                    scheduled deletions and pruning by age wait.
                    """,
                fix: "Set the clocks. If they are right, run `conclave operator resume`.")
        case .authorityExpiring:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    The cluster's certificate authority [ends within a year](docs/run/keys.md#when-the-authority-ends), \
                    or is not valid yet. It is critical in the last 30 days, and after the end.
                    """,
                fix: "[Replace the authority](docs/run/keys.md#replace-the-certificate-authority).")
        case .keyRotationStuck:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A [key rotation](docs/run/keys.md) waits for a node that does not answer, or has stopped at a \
                    damaged row.
                    """,
                fix: """
                    Start or remove the node. If only one node has the damage, replace it; otherwise delete what is \
                    damaged. Then run `conclave operator rotate-keys`.
                    """)
        case .authorityRotationStuck:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    A [rotation of the authority](docs/run/keys.md#replace-the-certificate-authority) waits for a \
                    region, or for a node that does not answer.
                    """,
                fix: "Start or remove the node; reach or resume the region.")
        case .authorityRotationUnfinished:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The first step of a rotation of the certificate authority is done.",
                fix: "Run `conclave operator rotate-authority --finish`.")
        case .upgradeUnfinished:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    The nodes run different releases. It is only advice if the releases have the same features, and \
                    critical while the nodes [wait to upgrade old data](docs/run/upgrade.md#open-an-older-releases-data).
                    """,
                fix: "[Upgrade](docs/run/upgrade.md#upgrade-a-cluster) the others.")
        case .upgradeHeld:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    You have [held the upgrade](docs/run/upgrade.md#hold-an-upgrade). It is only advice if no upgrade \
                    waits, and critical if the nodes cannot serve without it.
                    """,
                fix: "Run `conclave cluster upgrade --activate`.")
        case .clusterIsCopy:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: true,
                meaning: """
                    The cluster was restored, and is not [the successor](docs/run/succession.md). Findings whose fix \
                    would affect the original show this fix instead.
                    """,
                fix: "In a rehearsal, nothing. If the original is gone for good, run `conclave operator resume`.")
        case .clusterReverted:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: """
                    The cluster has [started from older disks](docs/run/succession.md#reverted-or-cloned-machines) \
                    or [a recovered node](docs/reference/recovery.md#after-a-recovery-or-a-salvage), and lacks changes \
                    that its backup or a region has. Or it is a clone of a running cluster.
                    """,
                fix: "Stop a clone. Otherwise run `conclave operator resume`.")
        case .clusterSuperseded:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: """
                    A paired region has accepted a successor of this cluster, or `cluster recover` has [given up its \
                    nodes](docs/run/succession.md#when-nodes-return-after-a-recovery). It fails `/health`, and refuses \
                    clients.
                    """,
                fix: "[Save its last writes](docs/run/succession.md#when-the-original-returns), and stop it.")
        case .formerMembersReturned:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: true,
                meaning: """
                    Nodes that `cluster recover` gave up have returned, and may have writes and revocations that this \
                    cluster lacks.
                    """,
                fix: """
                    [Repeat those here](docs/run/succession.md#when-nodes-return-after-a-recovery), and run `conclave \
                    operator resume`.
                    """)
        }
    }
}
