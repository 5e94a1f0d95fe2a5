internal import Operator
internal import Replicas
internal import State

/// This capability's limits, for docs/reference/limits.md.
enum ReplicasLimits {
    static let sections = [
        LimitSection(
            "Regions",
            [
                .count(StateLimits.replicasPerSecretMax, "Replicas of a secret"),
                .count(StandbyRule.countMax, "Standby rules of a region"),
                .count(StateLimits.stagedRowsMax, "Identities and policies in one change of a shared account"),
                .bytes(StateLimits.stagedBytesMax, "One change of a shared account"),
            ])
    ]
}
