internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum AccessGrantsLimits {
    static let sections = [
        LimitSection(
            "Accounts and identities",
            [
                .seconds(PutAccessGrant.durationSecondsMax, "Duration of a grant with --for"),
                .count(
                    OtherRights.listedCountMax, "Other rights that `access list` or a plan names; the rest are counted"),
            ])
    ]
}
