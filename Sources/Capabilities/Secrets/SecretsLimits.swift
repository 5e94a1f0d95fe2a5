internal import API
internal import Operator
internal import State

/// This capability's limits, for docs/reference/limits.md.
enum SecretsLimits {
    static let sections = [
        LimitSection(
            "Secrets",
            [
                .bytes(Shapes.secretString.length.upperBound, "A secret's value"),
                .characters(StateLimits.nameBytesMax, "A secret's name"),
                .count(StateLimits.versionsPerSecretMax, "Versions of a secret"),
                .count(StateLimits.labelsPerSecretMax, "Labels of a secret, besides the built-in ones"),
                .count(StateLimits.tagsPerSecretMax, "Tags of a secret"),
            ])
    ]
}
