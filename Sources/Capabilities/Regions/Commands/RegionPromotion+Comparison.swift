internal import Replicas

/// The part of a promotion's plan for two regions that follow each other (regions.md R3).
extension RegionPromotion {
    mutating func addComparison(of plan: PromotionPlan, in localRegion: String) {
        guard let differences = plan.differences else {
            if plan.mayBeFollowed { isCompared = false }
            return
        }
        (isCompared, self.differences) = (true, differences)
        if plan.isFollowed { isFollowed = true }
        if plan.holdsLostChanges { holdsLostChanges = true }
        if !isPromoted, plan.revertsLostChanges(of: localRegion) {
            alternativeCommand = "conclave region promote --from \(localRegion) --data-dir ITS_DIRECTORY"
        }
    }

    /// Lists every difference, since the operator's consent covers only what the plan names.
    var comparisonLines: [String] {
        guard isCompared != false else {
            return [
                "Warning: Region \(region) does not answer, so the regions were not "
                    + "compared. If it follows this region since a restore or a revert, the promotion may undo changes "
                    + "that only it has, including revocations."
            ]
        }
        guard let differences, isFollowed == true || !differences.isEmpty else { return [] }
        var lines = ["Region \(region) follows this one, so the promotion overwrites its replicas without a rejoin."]
        guard !differences.isEmpty else { return lines + ["They have no change that this region lacks."] }
        lines.append(String(differences.text(itemsMax: .max).dropLast()))
        guard let alternativeCommand else {
            guard holdsLostChanges == true else { return lines }
            return lines + [
                "",
                "This region has changes that \(region) has lost in a restore or a revert, and the promotion keeps them. "
                    + "What is listed above is that region's older state, unless it was changed there since.",
            ]
        }
        return lines + [
            "",
            "Warning: Region \(region) has changes that this region has lost in a restore or a revert. To keep them, "
                + "run this on a node there instead: \(alternativeCommand)",
            "If the plan there has this warning too, promote either region, and repeat the changes that its plan lists.",
        ]
    }
}
