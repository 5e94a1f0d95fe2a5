package import Operator

/// The codes of the findings about paired regions and replicas.
package enum ReplicasFindingCode: String, FindingCode {
    case regionRejoinNeeded = "region-rejoin-needed"
    case regionNotRejoined = "region-not-rejoined"
    case regionOriginalReturned = "region-original-returned"
    case regionUnreachable = "region-unreachable"
    case regionLagging = "region-lagging"
    case regionPaused = "region-paused"
    case regionAccountsWithoutHome = "region-accounts-without-home"
    case regionAccountTooLarge = "region-account-too-large"
    case failoverCallsRefused = "failover-calls-refused"
    case replicaFailed = "replica-failed"
    case accountReplicaFailed = "account-replica-failed"

    package static let topic = "Regions and replicas"

    package var entry: FindingEntry {
        switch self {
        case .regionRejoinNeeded:
            FindingEntry(
                .critical, fixTouches: .production, concernsStandby: true,
                meaning: """
                    Another [region](docs/run/regions.md) has taken over from this one. If it was a standby, this \
                    region fails `/health`. Otherwise it still serves its old values.
                    """,
                fix: "Run `conclave region rejoin REGION`.")
        case .regionNotRejoined:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "This region has taken over from another, which is back with its old values.",
                fix: "Run `conclave region rejoin` in the other region.")
        case .regionOriginalReturned:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A paired region's superseded cluster has been running within the last 20 seconds.",
                fix: "[Save its last writes](docs/run/succession.md#when-the-original-returns), and stop it.")
        case .regionUnreachable:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A paired region has refused the leader, or not answered it, for 10 seconds, or has not reported \
                    a finished upgrade. Otherwise, a region that this cluster cannot dial shows only as \
                    `region-lagging`.
                    """,
                fix: """
                    Bring back its nodes or the network, or finish its upgrade. If all its addresses have changed, \
                    pair the regions again. If it is lost, [take \
                    over](docs/run/emergencies.md#a-region-is-lost). After a takeover, it must \
                    [rejoin](docs/run/failover.md#fail-back) when it returns.
                    """)
        case .regionLagging:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A region has not confirmed a change for 20 seconds.",
                fix: "`conclave region list` names the problem. Also fix `replica-failed`.")
        case .regionPaused:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "An operator or a restore has paused a region.",
                fix: "Run `conclave region resume REGION`, or after a restore `conclave operator resume`.")
        case .regionAccountsWithoutHome:
            FindingEntry(
                .critical, fixTouches: .production, concernsStandby: true,
                meaning: """
                    The [shared accounts](docs/run/regions.md#share-accounts) follow a region that is not their home, \
                    usually because it was restored to a time before it took over. They get no more changes.
                    """,
                fix: "Follow the finding, which names the region in which to run `conclave region promote`.")
        case .regionAccountTooLarge:
            FindingEntry(
                .critical, fixTouches: .production, concernsStandby: true,
                meaning:
                    "A change of a shared account was too large to receive, so its identities here are out of date.",
                fix: """
                    Delete users, roles or policies in the home region. Then run `conclave region accounts replace \
                    ACCOUNT` here.
                    """)
        case .failoverCallsRefused:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    In the last five minutes, this region has refused [calls for another \
                    region](docs/reference/failover.md#refused-calls) that had a valid signature. Critical if it has \
                    taken over from that region, or has served those clients before. Advice if nothing shows that \
                    either region was a standby.
                    """,
                fix: "Follow the finding until it ends, or set the clients to this region.")
        case .replicaFailed:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A secret's replica in another region has failed.",
                fix: """
                    Fix the cause, and replicate the secret again. If its name is taken there, delete that secret or \
                    force the overwrite.
                    """)
        case .accountReplicaFailed:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A secret cannot be copied to its [replica in another \
                    account](docs/use/kms.md#replicas-in-other-accounts).
                    """,
                fix: "Enable the key, or give the role its rights. The cluster retries within 5 minutes.")
        }
    }
}
