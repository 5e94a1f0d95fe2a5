internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum BackupsLimits {
    static let sections = [
        LimitSection(
            "Backups",
            [
                .count(UndoPlanner.unlabelledVersionsMax, "Unlabelled versions of a secret that an undo recreates")
            ])
    ]
}
