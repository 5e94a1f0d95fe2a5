/// An indexed set of policies of one kind, such as all those of a user and its groups. Built when they change, and
/// queried on every request.
///
/// A class, so that passing it on copies one reference.
package final class PolicySet: Sendable {
    package let policies: [Policy]
    private let index: StatementIndex
    /// The statements that have an ``Statement/encryptedResource``, indexed by it. They all name every key, so `index`
    /// would have to try each of them.
    private let encryptionIndex: StatementIndex
    private let encryptionContextKeys: [ConditionKey]

    package init(_ policies: [Policy]) {
        var contextKeys: [ConditionKey] = []
        self.policies = policies
        index = StatementIndex(policies) { $0.encryptedResource == nil ? $0.resourcePrefixes : nil }
        encryptionIndex = StatementIndex(policies) { statement in
            guard let (key, prefix) = statement.encryptedResource else { return nil }
            if !contextKeys.contains(key) { contextKeys.append(key) }
            return [prefix]
        }
        encryptionContextKeys = contextKeys
    }

    func matchingStatements(on request: AccessRequest, _ context: RequestContext, _ steps: StepBudget)
        -> StatementMatches
    {
        var matches = StatementMatches()
        func evaluate(_ position: StatementPosition) -> Bool {
            matches.evaluate(
                policies[position.policyIndex].statements[position.statementIndex], at: position, request,
                hasBoundary: false, context, steps)
            return matches.denial == nil && !steps.isExhausted
        }
        index.forEach(candidateFor: request, on: request.resource, evaluate)
        guard matches.grant == nil, matches.denial == nil, encryptionIndex.hasCandidates(for: request.action) else {
            return matches
        }
        for key in encryptionContextKeys {
            guard case .text(let arn)? = context(key), let name = ResourceName(arn: arn) else { continue }
            encryptionIndex.forEach(candidateFor: request, on: name, evaluate)
        }
        return matches
    }
}

extension Policy {
    /// Evaluates a resource policy. It is a single document, so a linear scan suffices.
    func matchingStatements(
        on request: AccessRequest, hasBoundary: Bool, _ context: RequestContext, _ steps: StepBudget
    ) -> StatementMatches {
        var matches = StatementMatches()
        for number in statements.indices {
            matches.evaluate(
                statements[number], at: StatementPosition(policyIndex: 0, statementIndex: number), request,
                hasBoundary: hasBoundary, context, steps)
            if matches.denial != nil { break }
        }
        return matches
    }
}

/// The decisive statements that the policies of one kind have for a request.
struct StatementMatches {
    /// A statement that denies the request.
    private(set) var denial: StatementPosition?
    /// The Allow statement whose principal matches the caller most specifically.
    private(set) var grant: (place: StatementPosition, match: PrincipalMatch)?

    mutating func evaluate(
        _ statement: Statement, at position: StatementPosition, _ request: AccessRequest, hasBoundary: Bool,
        _ context: RequestContext, _ steps: StepBudget
    ) {
        // No grant is more specific than one to the caller itself.
        if statement.isAllow, grant?.match == .caller { return }
        guard case .applies(let match) = statement.applicability(to: request, hasBoundary: hasBoundary, context, steps)
        else { return }
        if !statement.isAllow {
            denial = position
        } else if grant.map({ $0.match < match }) ?? true {
            grant = (position, match)
        }
    }
}
