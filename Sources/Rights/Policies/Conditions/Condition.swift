/// One operator with one key and its values (iam.md section 3). A class, so that accessing a condition copies a single
/// reference.
final class Condition: Sendable {
    /// The operator and key as written in the policy, for explanations.
    let text: String
    let conditionOperator: ConditionOperator
    let key: ConditionKey
    let values: ConditionValues
    /// `values` in lower case; set if the key can hold a ``ContextValue/emailAddress(_:isVerified:)``.
    private let lowercasedValues: ConditionValues?
    private let isInDeny: Bool
    /// The values as written in the policy, for explanations.
    let originalValues: [String]
    /// Whether a single-value operator also searches a list. The token's issuer decides whether a claim is a list, and
    /// a Deny must apply either way.
    private let searchesLists: Bool
    /// Whether the key is `aws:FederatedProvider`, whose value has several spellings.
    private let isProviderKey: Bool

    init(
        text: String, conditionOperator: ConditionOperator, key: ConditionKey, values: ConditionValues,
        lowercasedValues: ConditionValues?, originalValues: [String],
        isInDeny: Bool, use: PolicyUse
    ) {
        self.text = text
        self.conditionOperator = conditionOperator
        self.key = key
        self.originalValues = originalValues
        self.values = values
        self.lowercasedValues = lowercasedValues
        self.isInDeny = isInDeny
        let isClaim =
            if case .other(let name) = key { use == .trust || !key.hasServicePrefix || name.hasSuffix(":groups") } else
            { false }
        searchesLists = isInDeny && isClaim
        isProviderKey = key == .known(.federatedProvider)
    }

    func isMet(_ context: RequestContext, _ steps: StepBudget) -> Bool {
        let requestValue = context(key)
        if case .unknown? = requestValue { return isInDeny }
        if case .emailAddress(let text, let isVerified)? = requestValue {
            return isMet(byEmailAddress: text, isVerified: isVerified, context, steps)
        }
        if case .mustBeAbsent(let mustBeAbsent) = values { return mustBeAbsent.contains(requestValue == nil) }
        guard let requestValue else { return isMetWithoutKey }
        if isProviderKey, case .text(let arn) = requestValue {
            return isMet(byOneOf: Issuer.spellings(ofProvider: arn), context, steps)
        }
        guard case .texts(let texts) = requestValue else { return isMet(by: requestValue, context, steps) }
        return switch conditionOperator.quantifier {
        // Section 3.4: a multivalued key normally requires `ForAllValues` or `ForAnyValue`.
        case .single: searchesLists && isMet(byOneOf: texts, context, steps)
        case .all: texts.allSatisfy { isMet(by: .text($0), context, steps) }
        case .any: texts.contains { isMet(by: .text($0), context, steps) }
        }
    }

    private func isMet(byEmailAddress text: String, isVerified: Bool, _ context: RequestContext, _ steps: StepBudget)
        -> Bool
    {
        if case .mustBeAbsent(let mustBeAbsent) = values { return mustBeAbsent.contains(!isVerified) }
        let isMet =
            (lowercasedValues ?? values).match(.text(text), context, steps).map { $0 != conditionOperator.isNegated }
            ?? false
        return isVerified ? isMet : isMetWithoutKey || isInDeny && !conditionOperator.isNegated && isMet
    }

    /// Whether the condition holds when the key is absent (section 3.3).
    private var isMetWithoutKey: Bool {
        conditionOperator.hasIfExistsSuffix || conditionOperator.quantifier == .all
            || conditionOperator.quantifier == .single && conditionOperator.isNegated
    }

    private func isMet(by value: ContextValue, _ context: RequestContext, _ steps: StepBudget) -> Bool {
        values.match(value, context, steps).map { $0 != conditionOperator.isNegated } ?? false
    }

    /// At least one text must match; under a negated operator, none may.
    private func isMet(byOneOf texts: [String], _ context: RequestContext, _ steps: StepBudget) -> Bool {
        conditionOperator.isNegated
            ? texts.allSatisfy { isMet(by: .text($0), context, steps) }
            : texts.contains { isMet(by: .text($0), context, steps) }
    }
}

extension Condition: Hashable {
    /// Whether both hold for the same requests, however they are written.
    static func == (left: Condition, right: Condition) -> Bool {
        left.conditionOperator == right.conditionOperator && left.key == right.key && left.values == right.values
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(key)
        hasher.combine(values)
    }
}
