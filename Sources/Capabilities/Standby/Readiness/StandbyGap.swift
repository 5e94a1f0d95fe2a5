package import Operator

/// The codes of the findings that come from comparing two regions.
package enum StandbyGap: String, FindingCode {
    case unknown = "standby-unknown"
    case backfillRunning = "standby-backfill-running"
    case uncovered = "standby-uncovered"
    case accountsNotShared = "standby-accounts-not-shared"
    case noRunner = "standby-no-runner"
    case noSignIn = "standby-no-sign-in"
    case noProviders = "standby-no-providers"
    case noBackups = "standby-no-backups"
    case noAuditArchive = "standby-no-audit-archive"
    case noRule = "standby-no-rule"

    package static let topic = "Standby regions"
    /// What the primary has, and still has to be set up in the standby.
    private static let setupFamily = "standby setup"

    package var entry: FindingEntry {
        switch self {
        case .unknown:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    One region of a standby rule has not [reported its state](docs/run/standby.md#what-would-we-lose) \
                    for 150 seconds, or not for the current rules.
                    """,
                fix: "See that both regions have a leader and reach each other.")
        case .backfillRunning:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A new rule has not reached all existing secrets and parameters.",
                fix: "Wait. `conclave region standby list` shows the progress.")
        case .uncovered:
            FindingEntry(
                .advice, fixTouches: .production, concernsStandby: true,
                meaning: """
                    The primary has secrets or parameters that no rule covers, and that have no replica in the \
                    standby.
                    """,
                fix: "Add a rule, unless you have left them out on purpose.")
        case .accountsNotShared:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    The regions of a rule do not share their accounts, or one that it covers is contested. A key that \
                    was revoked in one may work in the other.
                    """,
                fix: """
                    Run `conclave region accounts share` in one, and `follow` in the other. For a contested account, \
                    run `replace`, or `region promote` if the home is the former primary.
                    """)
        case .noRunner:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true, family: Self.setupFamily,
                meaning: """
                    An account rotates secrets in the primary, and no runner of it has polled the standby for two \
                    minutes.
                    """,
                fix: "Start a [runner](docs/use/functions.md#the-runner) for the standby.")
        case .noSignIn:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true, family: Self.setupFamily,
                meaning: "People can [sign in](docs/run/sign-in.md) to the primary, but not to the standby.",
                fix: "Run `conclave sign-in enable` in the standby.")
        case .noProviders:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true, family: Self.setupFamily,
                meaning: """
                    The primary allows an [identity provider](docs/run/sign-in.md#allow-a-provider-for-programs) that \
                    the standby does not.
                    """,
                fix: "Run `conclave operator provider allow` in the standby.")
        case .noBackups:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true, family: Self.setupFamily,
                meaning: "The primary has a snapshot schedule, and the standby has none.",
                fix: "Run `conclave operator snapshot schedule` in the standby.")
        case .noAuditArchive:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true, family: Self.setupFamily,
                meaning: """
                    The primary archives or forwards its audit trail and the standby does not, or the primary does \
                    neither. The second case is only advice.
                    """,
                fix: "Set [`audit-archive-url`](docs/run/audit.md#archive-it-in-s3) on that region's nodes.")
        case .noRule:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "`conclave region standby check` has found no standby rule between the two regions.",
                fix: "Add one with `conclave region standby add`.")
        }
    }
}
