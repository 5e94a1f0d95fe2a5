package import Operator

/// The codes of the findings about standby rules and switch-overs. ``StandbyGap`` has the others.
package enum StandbyFindingCode: String, FindingCode {
    case switchOverNoPrimary = "switch-over-no-primary"
    case switchOverUnfinished = "switch-over-unfinished"
    case standbyReplicaFailed = "standby-replica-failed"
    case standbyNameConflict = "standby-name-conflict"
    case standbyReplicaOrphaned = "standby-replica-orphaned"
    case standbyKeyMissing = "standby-key-missing"
    case standbyKeyUnmatched = "standby-key-unmatched"
    case standbyKeyPolicyDiffers = "standby-key-policy-differs"
    case standbyDenyDiffers = "standby-deny-differs"
    case standbyKeyPolicyUnenforced = "standby-key-policy-unenforced"

    package static let topic = "Standby regions"

    package var entry: FindingEntry {
        switch self {
        case .switchOverNoPrimary:
            FindingEntry(
                .critical, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A [switch-over](docs/run/standby.md#switch-over) has made a secret or parameter read-only here, \
                    and the other region has not taken it over.
                    """,
                fix: """
                    Run an interrupted `conclave region promote` again. Otherwise call StopReplicationToReplica, or \
                    `conclave region standby detach` for a parameter.
                    """)
        case .switchOverUnfinished:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A [switch-over](docs/run/standby.md#switch-over) from or to this region has not ended, so writes \
                    may be refused. It is critical after 60 seconds.
                    """,
                fix: """
                    Run `conclave region switch-over` again in the region that started it. If one region is lost, \
                    promote the other.
                    """)
        case .standbyReplicaFailed:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A standby region lacks secrets or parameters that a rule covers.",
                fix: "Fix the cause that the finding names. The cluster retries within 5 minutes.")
        case .standbyNameConflict:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A standby region has its own secret or parameter with a name that a rule covers.",
                fix: "Compare the two, and [overwrite or delete](docs/run/standby.md#name-conflicts) one.")
        case .standbyReplicaOrphaned:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A replica has had no primary since a restore, a takeover or a removed pairing.",
                fix: """
                    [Promote a region, make the replica independent](docs/run/standby.md#after-a-restore), or \
                    [replicate it again](docs/reference/regions.md#pair-again-after-a-removal), as the finding says.
                    """)
        case .standbyKeyMissing:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A standby region has no KMS key with an alias that replicas wait for.",
                fix: "Run the finding's commands, which create the key with this region's policy.")
        case .standbyKeyUnmatched:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A rule's replica waits because its key has no alias, or its versions have different keys.",
                fix: "Give the key an alias, or bring the labelled versions under one key.")
        case .standbyKeyPolicyDiffers:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    The keys with one alias differ between a region and its standby in policy, grants, tags, aliases \
                    or state.
                    """,
                fix: "Run the finding's commands. See [keys and policies](docs/run/standby.md#keys-and-policies).")
        case .standbyDenyDiffers:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A policy denies `kms:Decrypt` for a key, but not for the standby's key with the same alias, so a \
                    promotion would end the Deny.
                    """,
                fix: "Name both keys in the Deny, or use `kms:ResourceAliases`.")
        case .standbyKeyPolicyUnenforced:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A standby does not evaluate the policies, grants and tags of the primary's KMS keys, so it may \
                    serve callers whom the primary refuses.
                    """,
                fix: "Finish the [upgrade](docs/run/upgrade.md) in both regions. Until then, change keys in both.")
        }
    }
}
