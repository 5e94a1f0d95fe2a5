/// Compares what a policy means in two regions, so that operators can be warned before they rely on a standby.
extension Policy {
    /// A statement as it applies in one region, with the region's name removed.
    private struct RegionalRule: Hashable {
        let isAllow: Bool
        let principals: InvertibleList<PrincipalPattern>?
        let actions: InvertibleList<Pattern>
        let conditions: Set<String>
        let resources: Set<String>
        let isResourceListInverted: Bool
    }

    private static let services = ["secretsmanager", "ssm", "kms"]
    /// A statement that selects none of these actions is not compared.
    private static let comparedActions = [
        "secretsmanager:GetSecretValue", "secretsmanager:DescribeSecret", "secretsmanager:PutSecretValue",
        "ssm:GetParameter", "ssm:GetParameters", "ssm:GetParametersByPath", "ssm:GetParameterHistory",
        "ssm:PutParameter", "kms:Decrypt",
    ].map { Action($0) }

    /// Whether the policy's ARNs or conditions treat secrets, parameters or keys differently in the two regions.
    package func distinguishes(_ first: String, from second: String) -> Bool {
        rules(in: first, not: second) != rules(in: second, not: first)
    }

    private func rules(in region: String, not otherRegion: String) -> Set<RegionalRule> {
        let steps = StepBudget(40 * StepBudget.decisionMax)
        var rules: Set<RegionalRule> = []
        for statement in statements {
            let isCompared = Self.comparedActions.contains { action in
                statement.actions.selects { $0.matches(action.lowercasedName.span, { _ in nil }, steps) }
            }
            let conditions = statement.conditions.map { $0.summary(in: region, not: otherRegion, steps) }
            guard isCompared, !conditions.contains(nil) else { continue }
            let resources = statement.resources.entries.compactMap { Self.summary(of: $0, in: region, steps) }
            for group in statement.resources.isInverted ? [resources] : resources.map({ [$0] }) {
                rules.insert(
                    RegionalRule(
                        isAllow: statement.isAllow, principals: statement.principals, actions: statement.actions,
                        conditions: Set(conditions.compactMap { $0 }), resources: Set(group),
                        isResourceListInverted: statement.resources.isInverted))
            }
        }
        return rules
    }

    /// Returns the entry without its region; nil if it matches no secret, parameter or key in `region`.
    private static func summary(of resource: ResourcePattern, in region: String, _ steps: StepBudget) -> String? {
        guard case .arn(let head, let lastField) = resource else { return "*" }
        let fields = head.text.split(separator: ":", omittingEmptySubsequences: false)
        func matches(field index: Int, _ text: String) -> Bool {
            Pattern(fields[index].utf8, .wildcards).matches(text.utf8.span, { _ in nil }, steps)
        }
        guard matches(field: 3, region), services.contains(where: { matches(field: 2, $0) }) else { return nil }
        // Counterparts among keys have different IDs.
        let isKeyID = fields[2] == "kms" && lastField.text.hasPrefix("key/") && !lastField.hasWildcards
        return "\(fields[2]):\(fields[4]):\(isKeyID ? "key" : lastField.text)"
    }
}

extension Condition {
    /// Returns a text that is equal for two regions if the condition means the same in both; nil if it cannot hold in
    /// `region`.
    fileprivate func summary(in region: String, not otherRegion: String, _ steps: StepBudget) -> String? {
        let requestValues: [String]
        switch key {
        case .known(.requestedRegion), .known(.secretPrimaryRegion): requestValues = [region]
        case .other("kms:viaservice"):
            requestValues = ["secretsmanager", "ssm"].map { "\($0).\(region).amazonaws.com" }
        case .known(.secretID), .other("kms:encryptioncontext:secretarn"),
            .other("kms:encryptioncontext:parameter_arn"):
            let arns = originalValues.filter { !$0.contains(":\(otherRegion):") }
            guard !arns.isEmpty || conditionOperator.isNegated else { return nil }
            return "\(text) \(arns.map { $0.replacing(":\(region):", with: "::") }.sorted())"
        default: return "\(text) \(originalValues)"
        }
        let results = requestValues.map { value in isMet({ _ in .text(value) }, steps) }
        return results.contains(true) ? "\(key) \(results)" : nil
    }
}
