internal import Operator

/// The codes of the findings that this capability reports.
enum SignInFindingCode: String, FindingCode {
    case signInFailing = "sign-in-failing"

    static let topic = "Identity providers"

    var entry: FindingEntry {
        switch self {
        case .signInFailing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node's last three sign-ins failed through the provider or settings, the latest within 15 \
                    minutes.
                    """,
                fix: "Run `conclave sign-in check`.")
        }
    }
}
