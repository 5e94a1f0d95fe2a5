/// One compiled policy statement. A class, so that passing it on copies a single reference.
final class Statement: Sendable {
    let sid: String?
    let isAllow: Bool
    /// Nil in identity and session policies.
    let principals: InvertibleList<PrincipalPattern>?
    let actions: InvertibleList<Pattern>
    let resources: InvertibleList<ResourcePattern>
    let conditions: [Condition]

    init(
        sid: String?, isAllow: Bool, principals: InvertibleList<PrincipalPattern>?, actions: InvertibleList<Pattern>,
        resources: InvertibleList<ResourcePattern>,
        conditions: [Condition]
    ) {
        self.sid = sid
        self.isAllow = isAllow
        self.principals = principals
        self.actions = actions
        self.resources = resources
        self.conditions = conditions
    }

    /// The same statement, but for nobody.
    var withoutPrincipals: Statement {
        Statement(
            sid: sid, isAllow: isAllow, principals: InvertibleList(entries: [], isInverted: false), actions: actions,
            resources: resources, conditions: conditions)
    }

    /// Whether the statement applies to a request, and how specifically it matches the caller. No other code decides
    /// this.
    ///
    /// - Parameter hasBoundary: Whether the caller has a permissions boundary.
    func applicability(to request: AccessRequest, hasBoundary: Bool, _ context: RequestContext, _ steps: StepBudget)
        -> Applicability
    {
        guard actions.selects({ $0.matches(request.action.lowercasedName.span, context, steps) }) else {
            return .actionMismatch
        }
        guard selects(request.resource, context, steps) else { return .resourceMismatch }
        guard steps.consume(4 * (principals?.entries.count ?? 0)),
            let match = match(request.caller, hasBoundary: hasBoundary)
        else {
            return .principalMismatch
        }
        for position in conditions.indices where !conditions[position].isMet(context, steps) {
            return .failedCondition(position)
        }
        return .applies(match)
    }

    func selects(_ resource: ResourceName, _ context: RequestContext, _ steps: StepBudget) -> Bool {
        // A `NotResource` with an unresolved variable matches nothing, since the exception would otherwise vanish and
        // the statement would cover too much (iam.md section 2.2).
        if resources.isInverted, !resources.entries.allSatisfy({ $0.canResolveVariables(context) }) { return false }
        return resources.selects { $0.matches(resource, context, steps) }
    }

    private func match(_ caller: Caller, hasBoundary: Bool) -> PrincipalMatch? {
        guard let principals else { return .caller }
        let bestMatch = principals.entries.lazy.compactMap { $0.match(caller) }.max()
        guard principals.isInverted else { return bestMatch }
        // AWS applies a Deny with `NotPrincipal` to every caller that has a boundary, even a listed one (iam.md section
        // 2.6).
        return bestMatch == nil || !isAllow && hasBoundary ? .everyone : nil
    }
}

extension Statement: Hashable {
    /// Whether both statements are equivalent, ignoring their `Sid`s.
    static func == (left: Statement, right: Statement) -> Bool {
        left.isAllow == right.isAllow && left.principals == right.principals && left.actions == right.actions
            && left.resources == right.resources
            && left.conditions == right.conditions
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(isAllow)
        hasher.combine(actions)
        hasher.combine(resources)
        hasher.combine(conditions)
    }
}

/// The entries of a policy element or of its negation, such as `Action` or `NotAction`.
struct InvertibleList<Entry: Hashable & Sendable>: Hashable, Sendable {
    let entries: [Entry]
    /// Whether the entries are exclusions, as in `NotAction`.
    let isInverted: Bool

    func selects(_ matches: (Entry) -> Bool) -> Bool { entries.contains(where: matches) != isInverted }
}

/// Whether a statement applies to a request, or else the first reason why it does not.
package enum Applicability: Hashable, Sendable {
    case applies(PrincipalMatch)
    case actionMismatch
    case resourceMismatch
    case principalMismatch
    /// The index of the failed condition in the statement.
    case failedCondition(Int)
}
