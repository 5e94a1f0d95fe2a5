internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum ExplainLimits {
    static let sections = [
        LimitSection(
            "Accounts and identities",
            [
                .seconds(PutAccessGrant.durationSecondsMax, "Duration of a grant with --for")
            ])
    ]
}
