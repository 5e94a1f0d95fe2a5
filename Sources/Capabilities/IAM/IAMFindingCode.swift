internal import Operator

/// The codes of the findings that this capability reports.
enum IAMFindingCode: String, FindingCode {
    case rolePublic = "role-public"
    case roleOpen = "role-open"

    static let topic = "Access"

    var entry: FindingEntry {
        switch self {
        case .rolePublic:
            FindingEntry(
                .critical, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A role trusts a public issuer such as GitHub, and does not name the owner of the tokens. \
                    Nobody can assume or use the role.
                    """,
                fix: "Add a condition that names the token's owner to each `Allow` for that issuer.")
        case .roleOpen:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A role accepts every account of the cluster, or every subject of your own identity provider.
                    """,
                fix: "Name the principals, or add a condition on a claim such as `sub` or `groups`.")
        }
    }
}
