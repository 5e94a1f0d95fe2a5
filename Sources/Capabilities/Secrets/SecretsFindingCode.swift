internal import Operator

/// The codes of the findings that this capability reports.
enum SecretsFindingCode: String, FindingCode {
    case secretExpired = "secret-expired"
    case secretExpiring = "secret-expiring"
    case expiryTagInvalid = "expiry-tag-invalid"

    static let topic = "Secrets and parameters"

    var entry: FindingEntry {
        switch self {
        case .secretExpired:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A secret's certificate or token [has expired](docs/use/expiry.md), or the date in its tag \
                    `conclave:expires` has passed.
                    """,
                fix: "Store a new value, and update the tag. The tag's value `never` ends the finding.")
        case .secretExpiring:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A secret expires within 30 days. It is a warning in the last week. For a short-lived certificate \
                    or token, [both periods are shorter](docs/use/expiry.md).
                    """,
                fix: "Store a new value, and update the tag. The tag's value `never` ends the finding.")
        case .expiryTagInvalid:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The tag `conclave:expires` is no day, no time and not `never`.",
                fix: "[Correct the tag](docs/use/expiry.md#set-the-date-with-a-tag).")
        }
    }
}
