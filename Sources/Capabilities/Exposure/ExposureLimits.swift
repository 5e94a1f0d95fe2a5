internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum ExposureLimits {
    static let sections = [
        LimitSection(
            "Access on request",
            [
                .count(
                    RotationAfterAccess.unrotatedPerRequestMax, "Findings of unrotated values for one access request")
            ])
    ]
}
