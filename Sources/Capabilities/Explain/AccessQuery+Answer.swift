internal import CommandLine
package import API
internal import Access
internal import Encodings
internal import IAM
internal import Identities
internal import KMS
internal import Policies
internal import Secrets
internal import SignIn
package import State

extension AccessQuery {
    /// Evaluates the query like a real request, against the latest state.
    ///
    /// - Parameter account: The only account whose callers, resources and policies the answer may reveal; nil for all.
    /// - Throws: ``CommandFailure`` if the query is invalid.
    package func answer(by services: Services, within account: AccountID? = nil) async throws -> AccessAnswer {
        try await services.stateHandle.catchUpUnlessStalled()
        // Check the accounts before any lookup, so that the refusal does not reveal what exists.
        for text in [principal, resource] { try Self.requireAccount(of: text, toBe: account) }
        if SignInEvaluator.applies(to: self) {
            return try SignInEvaluator(query: self, services: services, onlyAccount: account).answer()
        }
        let (sessions, isSignedIn) = try personSessions(services, in: account)
        guard !sessions.isEmpty else {
            return try await answer(
                for: try QueriedCaller(principal, services, in: account), by: services, within: account)
        }
        var answers: [AccessAnswer] = []
        var query = self
        query.context["groups"] = nil
        for caller in sessions { answers.append(try await query.answer(for: caller, by: services, within: account)) }
        let selectedIndex = answers.firstIndex(where: \.allowed) ?? 0
        let selected = sessions[selectedIndex]
        var answer = answers[selectedIndex]
        if selected.isDerivedFromSignIn {
            answer.notes.append(
                "This assumes that the person in aws:SourceIdentity opened the session with AssumeRole. "
                    + "Their claims then count, but their grants do not.")
        } else {
            let roles = sessions.map(\.displayName).joined(separator: ", ")
            answer.notes.append(
                isSignedIn
                    ? "They are signed in to \(roles). This answer is for \(selected.displayName)."
                    : "This answer is for \(selected.displayName). \(assumptionsNote)")
            if !answer.allowed, selected.person?.identity.email == nil, isSignedIn {
                answer.notes.append("The provider has verified no address of theirs, so no grant to an address counts.")
            }
            if selected.lacksGrantsInThisRole { answer.notes.append(AccessGrant.restrictedRoleNote) }
        }
        if let advice = try await query.signInAdvice(for: selected, insteadOf: answer, by: services, within: account) {
            answer.changes = advice
        }
        return answer
    }

    func answer(for caller: QueriedCaller, by services: Services, within account: AccountID?) async throws
        -> AccessAnswer
    {
        let action = try QueriedAction(action, on: resource, among: services.offeredServices)
        var caller = caller
        caller.failover = try caller.failover ?? failover(for: action, of: caller.account.basis.account, services)
        let resource = try QueriedResource(resource, for: action, by: caller, services)
        try Self.requireAccount(resource.name.account, toBe: account)
        if let answer = Self.answerWithoutPolicies(caller, action, resource) { return answer }
        var answer = try answerByPolicies(caller, action, resource, services, within: account)
        if action.isAllowedUnlessDenied, answer.decision == .implicitDeny {
            answer = AccessAnswer(
                decision: .allowed, principal: answer.principal, action: answer.action, resource: answer.resource,
                reason:
                    "This needs no permission, and no policy forbids it. "
                    + (action.concernsAccessRequests
                        ? "The person's grants and teams decide."
                        : "It shows only secrets that the caller has rights to."),
                notes: [])
        }
        let isViaService = try contextOverrides[ConditionKey("kms:ViaService")] != nil
        if answer.allowed,
            let reason = try caller.failover?.refusal(of: action, on: resource, isViaService: isViaService)?.message
        {
            return AccessAnswer(
                decision: .implicitDeny, principal: caller.principal.arn, action: action.action.name,
                resource: resource.text, reason: reason)
        }
        if action.isAllowedUnlessDenied, !answer.allowed { return answer.keepingOnlyExclusions }
        func evaluate(_ otherAction: String, on text: String) async throws -> AccessAnswer {
            try Self.requireAccount(of: text, toBe: account)
            return try await AccessQuery(principal: principal, action: otherAction, resource: text, context: context)
                .answer(
                    for: caller, by: services, within: account)
        }
        if answer.allowed, let counterpart = action.awsCounterpart {
            var counterpartAnswer = try await evaluate(counterpart.name, on: self.resource)
            counterpartAnswer.action = answer.action
            counterpartAnswer.reason = "A Deny of \(counterpart.name) counts for it. \(counterpartAnswer.reason)"
            if counterpartAnswer.decision == .explicitDeny { return counterpartAnswer.keepingOnlyExclusions }
        }
        guard
            let dependency = resource.dependency
                ?? action.additionalAction(on: resource).map({ (action: $0, resource: self.resource) })
        else { return answer }
        guard answer.allowed else {
            // The refusal stands even if the second permission cannot be evaluated.
            return answer.addingSteps((try? await evaluate(dependency.action, on: dependency.resource))?.steps ?? [])
        }
        var dependencyAnswer = try await evaluate(dependency.action, on: dependency.resource)
        dependencyAnswer.reason =
            "It needs \(dependencyAnswer.action) on \(dependencyAnswer.resource). \(dependencyAnswer.reason)"
        dependencyAnswer.action = answer.action
        dependencyAnswer.resource = answer.resource
        guard dependencyAnswer.allowed else { return dependencyAnswer }
        answer.notes.append(dependencyAnswer.reason)
        answer.missingContext = Set(answer.missingContext + dependencyAnswer.missingContext).sorted()
        return answer
    }

    /// Accepts a name, whose account is checked once it is resolved.
    private static func requireAccount(of nameOrARN: String, toBe account: AccountID?) throws {
        guard account != nil, nameOrARN.utf8.starts(with: "arn:".utf8) else { return }
        guard let arn = ARN(nameOrARN) else {
            throw CommandFailure("'\(nameOrARN)' is not an ARN: write arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE")
        }
        try requireAccount(arn.account, toBe: account)
    }

    private static func requireAccount(_ owner: String, toBe account: AccountID?) throws(APIError) {
        guard let account, let owner = AccountID(owner), owner != account else { return }
        throw APIError(
            .accessDenied,
            "The answer would show policies of another account. Only callers of the cluster's account may ask about others."
        )
    }

    /// - Returns: The answer if it does not depend on any policy; otherwise nil.
    private static func answerWithoutPolicies(
        _ caller: QueriedCaller, _ action: QueriedAction, _ resource: QueriedResource
    ) -> AccessAnswer? {
        var answer = AccessAnswer(
            decision: .allowed, principal: caller.principal.arn, action: action.action.name, resource: resource.text,
            reason: "This needs no permission, and no policy can forbid it.", notes: resource.note.map { [$0] } ?? [])
        if caller.account.identities.isDisabled {
            let account = caller.principal.account
            answer = answer.refused(
                "The account \(account) is disabled, so nobody of it can call.",
                "Enable the account: conclave operator account enable \(account)")
            answer.decision = .accountDisabled
            return answer
        }
        if action.assumesRole, caller.principal.kind == .root {
            return answer.refused(
                "The root of an account cannot assume a role.", "Call as a user, or from a session in a role.")
        }
        if action.needsLongTermKey, caller.principal.session != nil {
            return answer.refused("A session in a role cannot do this.", "Call with the access key of a user.")
        }
        if let blocker = resource.blocker { return answer.refused(blocker.reason, blocker.change) }
        return action.needsNoPermission ? answer : nil
    }

    private func answerByPolicies(
        _ caller: QueriedCaller, _ action: QueriedAction, _ resource: QueriedResource, _ services: Services,
        within account: AccountID?
    ) throws -> AccessAnswer {
        var notes = resource.note.map { [$0] } ?? []
        guard
            let permissions = CallerPermissions(
                caller.principal, in: caller.account, person: caller.person, grants: caller.grants)
        else {
            throw CommandFailure(
                "a policy of \(caller.displayName) cannot be read, so all its calls are refused; write its policies again"
            )
        }
        var requestOnlyKeys: Set<ConditionKey> = []
        let requestAttributes = RequestAttributes(
            call: caller, permissions: permissions, resource: resource.secretAttributes
        ) { key in
            if action.service == Service.kms.name {
                // Supply the same condition values as KMS does for `*` and aliases.
                if let conditionValue = key == .other("kms:calleraccount")
                    ? .text(caller.principal.account) : KeyUse(context: nil).value(key)
                {
                    return conditionValue
                }
            }
            if key.variesPerRequest(creatingSecret: action.createsSecret)
                || resource.explainerDetails?.requestConditionKeys.contains(key) == true
            {
                requestOnlyKeys.insert(key)
            }
            return nil
        }
        var overrides = try contextOverrides
        // Each variant of a failover call has its own region.
        if caller.failover != nil { overrides[.known(.requestedRegion)] = nil }
        if let person = caller.person, case .text(let name)? = overrides[.known(.sourceIdentity)] {
            overrides[.known(.sourceIdentity)] = person.conditionValue(ofName: name)
        }
        let keyEvaluator = KeyAccessEvaluator(
            caller: caller, permissions: permissions, contextOverrides: overrides, services: services,
            onlyAccount: account, primaryRegion: resource.primaryRegion)
        if let key = resource.key { return try keyEvaluator.answer(action.action, on: key, alias: resource.alias) }
        func explain(_ resource: QueriedResource, _ requestValue: @escaping ConditionValues) -> DecisionExplainer {
            let conditionValue = { (key: ConditionKey) in
                overrides[key] ?? resource.conditionValue(key) ?? requestValue(key)
            }
            let explanation = permissions.policies.explain(
                AccessRequest(caller: permissions.caller, action: action.action, resource: resource.name),
                resourcePolicy: resource.policy, context: conditionValue)
            return DecisionExplainer(
                caller: caller, action: action.action, resource: resource, explanation: explanation,
                callerARN: permissions.arn, conditionValue: conditionValue)
        }
        var explainer = explain(resource) { requestAttributes.value($0) }
        var steps = explainer.steps
        if let primary = resource.asPrimary {
            notes.append("This is a standby replica, so policies must also allow the call on \(primary.text).")
            notes.append("A replica is read-only. Change it, and grants and policies, in the primary's region.")
            let primaryExplainer = explain(primary) { requestAttributes.inRegion(resource.primaryRegion).value($0) }
            steps += primaryExplainer.steps
            if primaryExplainer.explanation.decision.isStricter(than: explainer.explanation.decision) {
                explainer = primaryExplainer
            }
        }
        if let failover = caller.failover {
            let rule = failover.region.isPromoted ? "a Deny for either region holds" : "policies must allow it in both"
            notes.append("\(caller.region) answers this call for \(failover.region.name), so \(rule).")
            for variant in failover.variants {
                let other = explain(resource.inRegion(variant.resourceRegion)) {
                    requestAttributes.value($0, in: variant)
                }
                if variant.needsAllow || other.explanation.decision.isForbidden { steps += other.steps }
                if variant.overrides(explainer.explanation.decision, with: other.explanation.decision) {
                    explainer = other
                }
            }
        }
        let explanation = explainer.explanation
        let typoNotes = explainer.typoNotes(try services.state.store.signIn.settings())
        let isLockoutExemption =
            !explanation.decision.isAllowed
            && Authorizer.isLockoutExemption(action.action, of: caller.principal, resource.name)
        let answer = AccessAnswer(
            decision: isLockoutExemption ? .allowed : AccessAnswer.Decision(explanation.decision),
            principal: caller.principal.arn,
            action: action.action.name,
            resource: resource.text,
            reason: isLockoutExemption
                ? "The root of an account can always read and replace the policies of its secrets." : explainer.reason,
            decidedBy: isLockoutExemption ? nil : explainer.decidedBy,
            changes: isLockoutExemption ? [] : explainer.suggestedChanges, notes: notes + typoNotes,
            missingContext: requestOnlyKeys.map(\.name).sorted(),
            statements: explanation.statements.map(explainer.statement))
        let combined = answer.addingSteps(steps)
        guard !answer.allowed else { return try keyEvaluator.answer(combined, action, on: resource) }
        var assumed = answer
        assumed.decision = .allowed
        // The refusal stands even if the key cannot be evaluated.
        return combined.addingKeySteps((try? keyEvaluator.answer(assumed, action, on: resource))?.steps ?? [])
    }

    private var contextOverrides: [ConditionKey: ContextValue] {
        get throws(CommandFailure) {
            var values: [ConditionKey: ContextValue] = [:]
            for (key, texts) in context {
                guard key.contains(":") else {
                    throw CommandFailure("'\(key)' is not a condition key: write it as policies do, like aws:SourceIp")
                }
                values[ConditionKey(key)] = texts.count == 1 ? .text(texts[0]) : .texts(texts)
            }
            return values
        }
    }
}

extension KeyAccessEvaluator {
    /// Checks the KMS key that an allowed call needs, if any.
    fileprivate func answer(_ allowedAnswer: AccessAnswer, _ action: QueriedAction, on resource: QueriedResource) throws
        -> AccessAnswer
    {
        if let key = resource.explainerDetails?.encryptionKey {
            return try answer(allowedAnswer, using: key, through: action.service)
        }
        guard let address = resource.valueAddress else { return allowedAnswer }
        return try answer(allowedAnswer, onValueAt: address, isRead: action.readsValue)
    }
}

extension AccessAnswer.Decision {
    init(_ decision: Decision) {
        self =
            switch decision {
            case .allowed: .allowed
            case .implicitlyDenied, .tooCostly: .implicitDeny
            case .explicitlyDenied: .explicitDeny
            }
    }
}

extension ConditionKey {
    /// Whether the key's value varies per request, independently of the caller.
    ///
    /// - Parameter createsSecret: Whether the request creates the secret, and therefore supplies its tags.
    fileprivate func variesPerRequest(creatingSecret createsSecret: Bool) -> Bool {
        switch self {
        case .known(.sourceIP), .known(.userAgent), .known(.referer), .known(.tagKeys), .requestTag: true
        case .resourceTag: createsSecret
        case .known(let key): key.rawValue.hasPrefix("secretsmanager:") || key.rawValue.hasPrefix("sts:")
        case .other(let name): name == "iam:policyarn" || name == "iam:passedtoservice"
        case .principalTag: false
        }
    }

    /// The key's name as a user would pass it to `--context`.
    fileprivate var name: String {
        switch self {
        case .known(.sourceIP): "aws:SourceIp"
        case .known(.userAgent): "aws:UserAgent"
        case .known(.tagKeys): "aws:TagKeys"
        case .known(let key): key.rawValue
        case .principalTag(let tag): "aws:PrincipalTag/\(tag)"
        case .requestTag(let tag): "aws:RequestTag/\(tag)"
        case .resourceTag(let tag): "aws:ResourceTag/\(tag)"
        case .other(let text): text
        }
    }
}
