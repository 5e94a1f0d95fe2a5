internal import Encodings

/// Compares what a policy means in two regions, so that operators can be warned before they rely on a standby.
extension Policy {
    /// A statement as it applies in one region, with the region's name removed.
    private struct RegionalStatement: Hashable {
        let isAllow: Bool
        let principals: InvertibleList<PrincipalPattern>?
        let actions: InvertibleList<Pattern>
        let conditions: Set<String>
        var resources: Set<String>
        let isResourceListInverted: Bool
    }

    private static let services = ["secretsmanager", "ssm", "kms"]
    /// A statement that selects none of these actions is not compared.
    private static let comparedActions = [
        "secretsmanager:GetSecretValue", "secretsmanager:DescribeSecret", "secretsmanager:PutSecretValue",
        "ssm:GetParameter", "ssm:GetParameters", "ssm:GetParametersByPath", "ssm:GetParameterHistory",
        "ssm:PutParameter", "kms:Decrypt",
    ].map { Action($0) }
    private static let decrypt = Action("kms:Decrypt")

    /// Whether the policy's ARNs or conditions treat secrets, parameters or keys differently in the two regions.
    package func distinguishes(_ first: String, from second: String) -> Bool {
        // Matching keys have different IDs, so any two key IDs count as equal.
        let results = [(first, second), (second, first)].map { region, otherRegion in
            Self.regionalForms(
                of: statements, for: Self.comparedActions, of: Self.services, in: region, not: otherRegion
            ) { _ in ["key"] }
        }
        return results[0] != results[1]
    }

    /// Whether an Allow applies only in `primary`, or a Deny only in `standby`. It compares statements one by one, so
    /// it is also true if a wider statement makes up for the difference.
    package func allowsLess(in standby: String, than primary: String) -> Bool {
        Self.selectsMore(statements.filter(\.isAllow), in: primary, than: standby)
            || deniesMore(in: standby, than: primary)
    }

    /// Whether a Deny of any action applies in `region`, and has no equivalent in `otherRegion`.
    package func deniesMore(in region: String, than otherRegion: String) -> Bool {
        Self.selectsMore(statements.filter { !$0.isAllow }, in: region, than: otherRegion)
    }

    private static func selectsMore(_ statements: [Statement], in region: String, than otherRegion: String) -> Bool {
        let results = [(region, otherRegion), (otherRegion, region)].map { region, otherRegion in
            regionalForms(of: statements, for: nil, of: services + ["iam", "sts"], in: region, not: otherRegion) { _ in
                ["key"]
            }
        }
        return results[0].subtracting(results[1]).contains { form in
            guard form.isResourceListInverted else { return true }
            // A NotResource list that is shorter in the other region selects at least as much there.
            return !results[1].contains { other in
                var extended = other
                extended.resources.formUnion(form.resources)
                return extended == form
            }
        }
    }

    /// Whether any statement denies `kms:Decrypt`.
    package var hasDecryptDeny: Bool { hasDeny(of: Self.decrypt) }

    /// Whether a Deny covers the action, for any resource and under any condition.
    package func hasDeny(of action: Action) -> Bool {
        let steps = StepBudget(40 * StepBudget.decisionMax)
        return statements.contains { statement in
            !statement.isAllow
                && statement.actions.selects { $0.matches(action.lowercasedName.span, { _ in nil }, steps) }
        }
    }

    /// Whether a Deny of `kms:Decrypt` applies in `region`, and has no equivalent in `otherRegion`.
    ///
    /// - Parameter aliases: Returns the aliases of the key with an ID in a region. They identify it in both regions.
    package func deniesDecrypt(
        in region: String, butNotIn otherRegion: String, aliases: (_ region: String, _ keyID: String) -> [String]
    ) -> Bool {
        let results = [(region, otherRegion), (otherRegion, region)].map { region, otherRegion in
            Self.regionalForms(
                of: statements.filter { !$0.isAllow }, for: [Self.decrypt], of: ["kms"], in: region, not: otherRegion
            ) { $0.contains("*") || $0.contains("?") ? ["\(region) \($0)"] : aliases(region, $0) }
        }
        return !results[0].isSubset(of: results[1])
    }

    /// - Parameter actions: Nil for all.
    /// - Parameter keyNames: Returns region-independent names for the key ID, or partial key ID, in an ARN.
    private static func regionalForms(
        of statements: [Statement], for actions: [Action]?, of services: [String], in region: String,
        not otherRegion: String, keyNames: (String) -> [String]
    ) -> Set<RegionalStatement> {
        let steps = StepBudget(40 * StepBudget.decisionMax)
        var forms: Set<RegionalStatement> = []
        for statement in statements {
            let isCompared = actions?.contains { action in
                statement.actions.selects { $0.matches(action.lowercasedName.span, { _ in nil }, steps) }
            }
            let conditions = statement.conditions.map { $0.summary(in: region, not: otherRegion, steps) }
            guard isCompared != false, !conditions.contains(nil) else { continue }
            let resources = statement.resources.entries.flatMap {
                summaries(of: $0, of: services, in: region, steps, keyNames: keyNames)
            }
            for group in statement.resources.isInverted ? [resources] : resources.map({ [$0] }) {
                forms.insert(
                    RegionalStatement(
                        isAllow: statement.isAllow, principals: statement.principals, actions: statement.actions,
                        conditions: Set(conditions.compactMap { $0 }), resources: Set(group),
                        isResourceListInverted: statement.resources.isInverted))
            }
        }
        return forms
    }

    /// Returns the entry without its region; nothing if it matches no resource of `services` in `region`.
    private static func summaries(
        of resource: ResourcePattern, of services: [String], in region: String, _ steps: StepBudget,
        keyNames: (String) -> [String]
    ) -> [String] {
        guard case .arn(let head, let lastField) = resource, let arn = ARN(head.text) else { return ["*"] }
        func matches(_ field: String, _ text: String) -> Bool {
            Pattern(field.utf8, .wildcards).matches(text.utf8.span, { _ in nil }, steps)
        }
        let isGlobal = arn.service == "iam" || arn.service == "sts"
        guard isGlobal || matches(arn.region, region), services.contains(where: { matches(arn.service, $0) }) else {
            return []
        }
        let isKeyID = matches(arn.service, "kms") && lastField.text.hasPrefix("key/") && lastField.text != "key/*"
        let names = isKeyID ? keyNames(String(lastField.text.dropFirst("key/".count))) : [lastField.text]
        return names.map { "\(arn.service):\(arn.account):\($0)" }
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
