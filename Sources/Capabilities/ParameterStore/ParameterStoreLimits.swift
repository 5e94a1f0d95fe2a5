internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum ParameterStoreLimits {
    static let sections = [
        LimitSection(
            "Parameters",
            [
                .characters(ParameterTier.standard.charactersMax, "A value in the Standard tier"),
                .characters(ParameterTier.advanced.charactersMax, "A value in the Advanced tier"),
                .count(ParameterTier.standard.parametersMax, "Standard parameters of an account in a region"),
                .count(ParameterTier.advanced.parametersMax, "Advanced parameters of an account in a region"),
                .characters(ParameterID.arnCharactersMax, "The ARN of a parameter"),
                .count(ParameterRecord.versionsMax, "Kept versions of a parameter"),
                .count(ParameterRecord.labelsPerVersionMax, "Labels of a version"),
                .count(ParameterRecord.tagsMax, "Tags of a parameter"),
                .count(ParameterPolicy.countMax, "Policies of a parameter"),
            ])
    ]
}
