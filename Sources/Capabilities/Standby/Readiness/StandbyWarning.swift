package import Operator

/// The codes of what would fail for some clients after a takeover. They do not keep a standby from being ready.
package enum StandbyWarning: String, FindingCode {
    case noPublicName = "standby-no-public-name"
    case nameMissing = "standby-certificate-name-missing"
    case unchecked = "standby-certificate-unchecked"
    case untrusted = "standby-certificate-untrusted"
    case signInURLDiffers = "standby-sign-in-url-differs"
    case noReceiver = "standby-no-receiver"
    case policyRefuses = "standby-policy-refuses"
    case policyDeniesLess = "standby-policy-denies-less"
    case kmsData = "standby-kms-data"
    case kmsSigning = "standby-kms-signing"

    package static let topic = "Standby regions"

    package var entry: FindingEntry {
        switch self {
        case .noPublicName:
            Self.checkEntry(
                "The primary's certificate names only its nodes, so there is no name to move.",
                fix: "Give every node of both regions the same `tls-names`, and let clients call that name.")
        case .nameMissing:
            FindingEntry(
                .advice, fixTouches: .production, concernsStandby: true,
                meaning:
                    "A certificate of the standby lacks a public name of the primary. `standby check` shows it as a warning.",
                fix: "Add the name to `tls-names`, or to your own certificate, on every node of the standby.")
        case .unchecked:
            Self.checkEntry(
                "A node of the standby is down or sealed, or a region has not reported its certificate.",
                fix: "Start or unseal the node, or upgrade the region, and repeat the check.")
        case .untrusted:
            Self.checkEntry(
                "The standby's CA is not valid now, or only one region has a certificate of your own.",
                fix: "Replace the CA, or see that clients [trust both issuers](docs/run/standby.md#one-trust-file).")
        case .signInURLDiffers:
            Self.checkEntry(
                "The regions have different public URLs for sign-in, so people are sent to another address after a takeover.",
                fix: "Enable sign-in in both with [the name that moves](docs/run/standby.md#one-name-for-both-regions)."
            )
        case .noReceiver:
            Self.checkEntry(
                "The primary has a [receiver](docs/run/notifications.md), and the standby has none of that name.",
                fix: "Run `conclave notify add` in the standby.")
        case .policyRefuses:
            FindingEntry(
                .advice, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A policy allows less in the standby, or the standby's KMS key denies calls for the primary, so \
                    clients may be refused after a failover. `standby check` shows it as a warning.
                    """,
                fix: "Write `*` for the region, or name both.")
        case .policyDeniesLess:
            Self.checkEntry(
                "A Deny applies only in the primary. After a takeover, it does not stop calls for the standby's own region.",
                fix: "Write `*` for the region, or name both.")
        case .kmsData:
            Self.checkEntry(
                "The primary has KMS keys of your own, whose ciphertexts the standby cannot decrypt.",
                fix: "[Encrypt for both regions, or restore a copy](docs/use/kms.md#survive-the-loss-of-a-region). "
                    + "The warning stays, since no region knows what clients have encrypted.")
        case .kmsSigning:
            Self.checkEntry(
                "The primary has signing or HMAC keys, which the standby cannot use.",
                fix: "[Have a key in each region](docs/use/signing.md#regions-and-backups). "
                    + "The warning stays, since no region knows what verifiers trust.")
        }
    }

    private static func checkEntry(_ meaning: String, fix: String) -> FindingEntry {
        FindingEntry(
            .warning, fixTouches: .production, concernsStandby: true, meaning: "Only in `standby check`. " + meaning,
            fix: fix)
    }
}
