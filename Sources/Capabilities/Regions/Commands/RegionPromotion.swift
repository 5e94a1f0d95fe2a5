internal import CommandLine
internal import Operator
internal import Replicas
internal import Standby
internal import State

/// The planned or completed takeover of a lost region's secrets: the JSON form of a `PromotionPlan`.
struct RegionPromotion: RegionPlan, Sendable {
    /// The lost region.
    var region: String
    /// The promotion's epoch, which rises with every takeover.
    var number: UInt32
    /// The number of replicas here that become primaries.
    var replicas: Int
    /// The number of parameters that do.
    var parameters: Int
    /// The ARNs of the parameters that the promotion deletes, because they are past their expiration.
    var expiredParameters: [String]
    /// The ARNs of the replicas whose primaries no longer exist.
    var orphans: [String]
    /// The lost region's standby rules, which this region reverses.
    var adoptedRules: [Rule]
    /// Whether this region becomes the home of the shared accounts.
    var movesHome: Bool
    /// The other regions that will replicate from this one.
    var followers: [String]
    /// The regions that also replicate from the lost region, but cannot switch to this one because they are not paired
    /// with it.
    var unpaired: [String]
    /// Whether rotations become dormant instead of disabled.
    var leavesRotationsDormant: Bool
    /// The number of secrets whose rotation is disabled in any case.
    var secretsWithoutRule: Int
    /// True if this region is a standby of the lost one; otherwise nil.
    var isStandby: Bool?
    /// What the promotion would lose. This and the warnings exist only in a standby's plan, and are not part of its ID.
    var readiness: StandbyReport?
    var warnings: [String]?
    var isPromoted: Bool
    var plan: String
    /// Whether the promotion ends an unfinished switch-over.
    var endsSwitchOver: Bool
    /// This region's last takeover from the lost region, if nothing is left to take over.
    var lastPromotion: RegionList.Row.Takeover?
    /// This region's name, if it is the standby of a region that still answers, and neither has paused the other.
    var switchOverTarget: String?
    /// What is left to do, once promoted.
    var nextSteps: [String]?
    /// Whether the other region has taken part in finding the ``differences``; nil unless it may follow this one.
    var isCompared: Bool?
    /// True if the other region answers, follows this one, and has no primary in this plan; otherwise nil.
    var isFollowed: Bool?
    /// What the other region loses of the items and accounts for which it follows this one.
    var differences: [Difference]?
    /// True if this region has changes that the compared region has lost; otherwise nil.
    var holdsLostChanges: Bool?
    /// The promotion to run in the other region instead, if that has changes that this one has lost.
    var alternativeCommand: String?

    var isEmpty: Bool { replicas == 0 && parameters == 0 && !movesHome }

    var hasChanges: Bool { !isEmpty || endsSwitchOver }

    struct Rule: Codable, Equatable {
        /// Nil for all accounts.
        var account: String?
        var prefix: String
    }

    var text: String {
        let switchOverText =
            "The unfinished switch-over with region \(region) \(isPromoted ? "has ended" : "will end").\n"
        return (endsSwitchOver ? switchOverText : "") + takeoverText
    }

    private var takeoverText: String {
        guard !isEmpty else {
            guard let lastPromotion else { return "Nothing here follows region \(region).\n" }
            return "Promotion \(lastPromotion.number) already took over from region \(region) at \(lastPromotion.at). "
                + "Nothing is left to take over.\n"
        }
        let secrets = resourceCountText(secrets: replicas, parameters: parameters)
        var lines = [
            "Promotion \(number): this region \(isPromoted ? "has taken" : "will take") over \(secrets) from region \(region)."
        ]
        if movesHome {
            lines.append(
                "This region \(isPromoted ? "is" : "will be") home to the accounts, and shares its own accounts too.")
        }
        lines += followers.map {
            "Region \($0) will follow this one: labels, tags and policies there become as they are here."
        }
        lines += unpaired.map {
            "Region \($0) follows \(region) too, and will not follow this one: the two are not paired."
        }
        lines += expiredParameters.map {
            "\($0) has expired, and is deleted once this region is its primary. If you need its value, read it first."
        }
        lines += orphans.map { "\($0) has no primary in \(region) any more, and is taken over too." }
        if !adoptedRules.isEmpty {
            lines += adoptedRules.map { rule in
                let names = rule.prefix.isEmpty ? "all names" : "the prefix \(rule.prefix.debugDescription)"
                let accounts = rule.account.map { "account \($0)" } ?? "all accounts"
                return
                    "New secrets and parameters will replicate to \(region), by its rule for \(names) in \(accounts)."
            }
            lines.append(
                "Secrets and parameters that only this region has now are not copied until you add the rule with 'conclave region standby add \(region)'."
            )
        }
        if replicas > 0, nextSteps == nil { lines += rotationLines }
        if !isPromoted, isFollowed != true {
            lines.append("Changes that have not arrived here are lost.")
            lines.append(
                "If \(region) is only cut off, it still accepts writes until the link is back, and still rotates. "
                    + "Stop its nodes and its runners first."
            )
        }
        if isStandby == true, isFollowed != true {
            lines.append(
                "Once \(region) learns of the promotion, it fails /health and answers 503 for the items that were taken over, until you run 'conclave region rejoin' there."
            )
        }
        lines += (warnings ?? []).map { "Warning: \($0.asOneLine)" }
        if let switchOverTarget {
            lines.append(
                "Region \(region) still answers. If it can take writes, and was not restored or recovered, "
                    + "a switch-over also moves its last changes. Run this there instead: conclave region switch-over --to \(switchOverTarget)"
            )
        }
        lines += comparisonLines
        if let nextSteps {
            lines += ["", "Left to do:"] + nextSteps.enumerated().map { "\($0 + 1). \($1.asOneLine)" }
        }
        // Between followers, the report would only repeat the findings that advise a promotion.
        let report = isFollowed == true ? nil : readiness
        return (report.map { "What this region lacks:\n\($0.details.plainText)\n" } ?? "")
            + lines.map { $0 + "\n" }.joined()
    }

    private var rotationLines: [String] {
        guard leavesRotationsDormant else { return ["The promotion turns off the rotation of these secrets."] }
        let dormant = "After the promotion, these secrets do not rotate until you run 'conclave rotation resume' here."
        guard secretsWithoutRule > 0 else { return [dormant] }
        let secrets = resourceCountText(secrets: secretsWithoutRule, parameters: 0)
        return [dormant, "That command skips \(secrets) without a standby rule, whose rotation is turned off."]
    }
}

/// Returns a text like "2 secrets and 1 parameter", which mentions parameters only if there are any.
func resourceCountText(secrets: Int, parameters: Int) -> String {
    let secretsText = secrets == 1 ? "1 secret" : "\(secrets) secrets"
    let parametersText = parameters == 1 ? "1 parameter" : "\(parameters) parameters"
    return parameters == 0 ? secretsText : secrets == 0 ? parametersText : "\(secretsText) and \(parametersText)"
}
