internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum SecretsManagerLimits {
    static let sections = [
        LimitSection(
            "Secrets",
            [
                .count(BatchGetSecretValue.secretsMax, "Secrets in one BatchGetSecretValue"),
                .count(FilterSet.wordsMax, "Words in the filters of a call"),
                .seconds(DeleteSecret.windowDays.lowerBound * 86_400, "Shortest recovery window"),
                .seconds(DeleteSecret.windowDays.upperBound * 86_400, "Longest recovery window"),
            ])
    ]
}
