internal import Identities
internal import Operator
internal import Providers

/// This capability's limits, for docs/reference/limits.md.
enum ApplyLimits {
    static let sections = [
        LimitSection(
            "Applied files",
            [
                .count(Quota.grants.max, "Grants of one file"),
                .bytes(
                    GrantQuery.grantsByteCountMax, "Grants of one file in a request, at about 100 to 180 bytes each"),
                .count(ManagedBy.countMax, "Files that declare the same item"),
            ])
    ]
}
