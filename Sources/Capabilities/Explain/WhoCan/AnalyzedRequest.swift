internal import API
internal import Policies

/// A request of an ``AnalyzedPrincipal``, with all that its evaluation needs.
struct AnalyzedRequest {
    /// A Deny statement that applies, or may apply.
    struct Denial: Hashable {
        let action: String
        let statement: StatementReference
        /// The Deny does not apply if one of these holds. Empty if it always applies.
        let exceptions: [String]

        func hasSameEffect(as other: Denial) -> Bool { action == other.action && exceptions == other.exceptions }
    }

    private let policies: CallerPolicies
    private let request: AccessRequest
    private let resourcePolicy: Policy?
    private let isUnknown: (ConditionKey) -> Bool
    private let context: RequestContext

    init(
        _ action: Action, on resource: ResourceName, policy: Policy?, by principal: AnalyzedPrincipal,
        isSetByCaller: @escaping (ConditionKey) -> Bool, context: @escaping RequestContext
    ) {
        let policies = principal.permissions.policies
        self.policies = principal.ignoresDenies ? policies.withoutDenies : policies
        resourcePolicy = principal.ignoresDenies ? policy?.withoutDenies : policy
        request = AccessRequest(caller: principal.permissions.caller, action: action, resource: resource)
        isUnknown = { principal.isUndetermined($0) || isSetByCaller($0) }
        self.context = context
    }

    func evaluate() -> ConditionalAccess {
        policies.conditionalAccess(of: request, resourcePolicy: resourcePolicy, isUnknown: isUnknown, context: context)
    }

    /// Equals that of ``evaluate()``, and is usually much cheaper.
    var isPossible: Bool { certainDecision?.isAllowed ?? evaluate().isPossible }

    /// False if surely no Deny applies.
    var mayBeDenied: Bool { certainDecision?.isForbidden ?? true }

    /// Nil if the decision depends on an unknown key.
    private var certainDecision: Decision? {
        var usedUnknownKey = false
        let decision = policies.decide(request, resourcePolicy: resourcePolicy) { key in
            guard isUnknown(key) else { return context(key) }
            usedUnknownKey = true
            return nil
        }
        return usedUnknownKey ? nil : decision
    }

    func denials() -> [Denial] {
        guard mayBeDenied else { return [] }
        let access = evaluate()
        let action = request.action.name
        let conditional = access.denials.map {
            Denial(action: action, statement: $0.statement, exceptions: $0.conditions)
        }
        guard access.isAlwaysDenied else { return conditional }
        let explanation = policies.explain(request, resourcePolicy: resourcePolicy) {
            isUnknown($0) ? nil : context($0)
        }
        return conditional
            + explanation.statements.compactMap { statement in
                guard !statement.isAllow, case .applies = statement.applicability,
                    !conditional.contains(where: { $0.statement == statement.reference })
                else { return nil }
                return Denial(action: action, statement: statement.reference, exceptions: [])
            }
    }
}

extension CallerPolicies {
    var hasDeny: Bool {
        [identity, permissionsBoundary, session].contains { $0?.policies.contains(where: \.hasDeny) == true }
    }

    fileprivate var withoutDenies: CallerPolicies {
        func allows(_ set: PolicySet) -> PolicySet { PolicySet(set.policies.map(\.withoutDenies)) }
        return CallerPolicies(
            identity: allows(identity), permissionsBoundary: permissionsBoundary.map(allows),
            session: session.map(allows))
    }
}
