internal import Keyring
internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum SealsLimits {
    static let sections = [
        LimitSection(
            "Seals",
            [
                .count(Seal.countMax, "A node's own seals"),
                .count(Seal.countMax, "KMS seals and sets of shares of a cluster, together"),
                .count(ShareSet.countMax, "Key shares in one set of shares"),
            ])
    ]
}
