package import Operator

/// The codes of the findings that this capability reports.
package enum ProvidersFindingCode: String, FindingCode {
    case providerNotAllowed = "provider-not-allowed"
    case providerKeysStale = "provider-keys-stale"

    package static let topic = "Identity providers"

    package var entry: FindingEntry {
        switch self {
        case .providerNotAllowed:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    Sign-in or joining pods need a provider, or a host of it, that nodes [may not \
                    call](docs/run/sign-in.md#allow-a-provider-for-programs).
                    """,
                fix: """
                    Run `conclave sign-in enable` with `--allow-host`. For pods, run `conclave operator provider \
                    allow`.
                    """)
        case .providerKeysStale:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    An [identity provider's keys](docs/run/sign-in.md#allow-a-provider-for-programs) have not been \
                    fetched for three intervals, or never.
                    """,
                fix: """
                    Fix the cause, then run `conclave operator provider refresh`. If the provider is unused, run \
                    `conclave operator provider remove`.
                    """)
        }
    }
}
