package import API
internal import Access
internal import IAM
internal import Identities
internal import KMS
internal import Policies
internal import Secrets
internal import SignIn
package import State

extension AccessQuestion {
    /// Decides as for a real request, by the newest state.
    ///
    /// - Parameter account: The only one whose callers, resources and policies the answer may tell of; nil for all.
    /// - Throws: ``OperatorError`` for what cannot be asked.
    package func answer(by services: Services, within account: AccountID? = nil) async throws -> AccessAnswer {
        try await services.handle.catchUpUnlessStalled()
        // Before anything is looked up, so that the refusal does not tell what exists.
        for arn in [principal, resource] {
            try Self.require(arn.split(separator: ":", omittingEmptySubsequences: false).dropFirst(4).first.map(String.init), toBe: account)
        }
        if SignInQuestion.isAsked(by: self) { return try SignInQuestion(question: self, services: services, onlyAccount: account).answer() }
        let sessions = try AskedCaller.sessions(ofPerson: principal, services, in: account)
        guard !sessions.isEmpty else {
            return try await answer(for: try AskedCaller(principal, services, in: account), by: services, within: account)
        }
        var answers: [AccessAnswer] = []
        for caller in sessions { answers.append(try await answer(for: caller, by: services, within: account)) }
        let chosen = answers.firstIndex(where: \.allowed) ?? 0
        let roles = sessions.map(\.words).joined(separator: ", ")
        answers[chosen].notes.append("They are signed in to \(roles). This answer is for \(sessions[chosen].words).")
        return answers[chosen]
    }

    private func answer(for caller: AskedCaller, by services: Services, within account: AccountID?) async throws -> AccessAnswer {
        let action = try AskedAction(action, on: resource, among: services.offered)
        let resource = try AskedResource(resource, for: action, by: caller, services)
        try Self.require(resource.name.account, toBe: account)
        if let answer = Self.answerWithoutPolicies(caller, action, resource) { return answer }
        var answer = try answerByPolicies(caller, action, resource, services, within: account)
        if action.needsNoAllow, answer.decision == .implicitDeny {
            answer = AccessAnswer(
                decision: .allowed, principal: answer.principal, action: answer.action, resource: answer.resource,
                reason: "This needs no permission, and no policy forbids it. It shows only secrets that the caller has rights to.", notes: [])
        }
        guard answer.allowed else { return answer }
        func ask(_ otherAction: String, on text: String) async throws -> AccessAnswer {
            try Self.require(text.split(separator: ":", omittingEmptySubsequences: false).dropFirst(4).first.map(String.init), toBe: account)
            return try await AccessQuestion(principal: principal, action: otherAction, resource: text, context: context).answer(
                for: caller, by: services, within: account)
        }
        if let counterpart = action.counterpart {
            var other = try await ask(counterpart.name, on: self.resource)
            (other.action, other.reason) = (answer.action, "A Deny of \(counterpart.name) counts for it. \(other.reason)")
            if other.decision == .explicitDeny { return other }
        }
        guard let needed = resource.dependency ?? action.companion.map({ (action: $0, resource: self.resource) }) else { return answer }
        var part = try await ask(needed.action, on: needed.resource)
        part.reason = "It needs \(part.action) on \(part.resource). \(part.reason)"
        (part.action, part.resource) = (answer.action, answer.resource)
        guard part.allowed else { return part }
        answer.notes.append(part.reason)
        answer.missingContext = Set(answer.missingContext + part.missingContext).sorted()
        return answer
    }

    private static func require(_ owner: String?, toBe account: AccountID?) throws(APIError) {
        guard let account, let owner = owner.flatMap({ AccountID($0) }), owner != account else { return }
        throw APIError(
            .accessDenied, "The answer would show policies of another account. Only callers of the cluster's account may ask about others.")
    }

    /// - Returns: Nil if policies decide.
    private static func answerWithoutPolicies(_ caller: AskedCaller, _ action: AskedAction, _ resource: AskedResource) -> AccessAnswer? {
        var answer = AccessAnswer(
            decision: .allowed, principal: caller.principal.arn, action: action.action.name, resource: resource.text,
            reason: "This needs no permission, and no policy can forbid it.", notes: resource.note.map { [$0] } ?? [])
        if caller.account.identities.isDisabled {
            let account = caller.principal.account
            answer = answer.refused(
                "The account \(account) is disabled, so nobody of it can call.", "Enable the account: conclave account enable \(account)")
            answer.decision = .accountDisabled
            return answer
        }
        if action.takesRole, caller.principal.kind == .root {
            return answer.refused("The root of an account cannot assume a role.", "Call as a user, or from a session in a role.")
        }
        if action.needsLongTermKey, caller.principal.session != nil {
            return answer.refused("A session in a role cannot do this.", "Call with the access key of a user.")
        }
        if let obstacle = resource.obstacle { return answer.refused(obstacle.reason, obstacle.change) }
        return action.needsNoPermission ? answer : nil
    }

    private func answerByPolicies(
        _ caller: AskedCaller, _ action: AskedAction, _ resource: AskedResource, _ services: Services, within account: AccountID?
    ) throws -> AccessAnswer {
        let notes = resource.note.map { [$0] } ?? []
        guard let rights = CallerRights(caller.principal, in: caller.account, person: caller.person) else {
            throw OperatorError("a policy of \(caller.words) cannot be read, so all its calls are refused; write its policies again")
        }
        var ownToRequests: Set<ConditionKey> = []
        let facts = RequestFacts(call: caller, rights: rights, resource: resource.secretFacts) { key in
            if action.service == Service.kms.name {
                // As KMS answers about `*` and aliases.
                if let value = key == .other("kms:calleraccount") ? .text(caller.principal.account) : KeyUse(context: nil).value(key) { return value }
            }
            if key.comesWithRequest(makingSecret: action.makesSecret) || resource.guided?.requestKeys.contains(key) == true {
                ownToRequests.insert(key)
            }
            return nil
        }
        let given = try givenValues
        let keys = KeyQuestion(caller: caller, rights: rights, given: given, services: services, onlyAccount: account)
        if let key = resource.key { return try keys.answer(action.action, on: key, alias: resource.alias) }
        let value = { (key: ConditionKey) in given[key] ?? resource.value(key) ?? facts.value(key) }
        let explanation = rights.policies.explain(
            AccessRequest(caller: rights.caller, action: action.action, resource: resource.name), resourcePolicy: resource.policy, context: value)
        let words = AccessWords(caller: caller, action: action.action, resource: resource, explanation: explanation, arn: rights.arn, value: value)
        let slips = words.slips(try services.state.store.signInSettings())
        let isLockoutExemption = !explanation.decision.isAllowed && Authorizer.isLockoutExemption(action.action, of: caller.principal, resource.name)
        let answer = AccessAnswer(
            decision: isLockoutExemption ? .allowed : AccessAnswer.Decision(explanation.decision), principal: caller.principal.arn,
            action: action.action.name,
            resource: resource.text,
            reason: isLockoutExemption ? "The root of an account can always read and replace the policies of its secrets." : words.reason,
            decidedBy: isLockoutExemption ? nil : words.decidedBy, changes: isLockoutExemption ? [] : words.changes, notes: notes + slips,
            missingContext: ownToRequests.map(\.name).sorted(), statements: explanation.statements.map(words.statement))
        if answer.allowed, let key = resource.guided?.key { return try keys.answer(answer, using: key, through: action.service) }
        guard answer.allowed, let address = resource.valueAddress else { return answer }
        return try keys.answer(answer, onValueAt: address, isRead: action.readsValue)
    }

    private var givenValues: [ConditionKey: ContextValue] {
        get throws(OperatorError) {
            var values: [ConditionKey: ContextValue] = [:]
            for (key, texts) in context {
                guard key.contains(":") else {
                    throw OperatorError("'\(key)' is not a condition key: write it as policies do, like aws:SourceIp")
                }
                values[ConditionKey(key)] = texts.count == 1 ? .text(texts[0]) : .texts(texts)
            }
            return values
        }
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
    /// Whether requests differ in it, whoever makes them.
    ///
    /// - Parameter isNew: Whether the request brings the secret that it is about, and so its tags.
    fileprivate func comesWithRequest(makingSecret isNew: Bool) -> Bool {
        switch self {
        case .known(.sourceIP), .known(.userAgent), .known(.referer), .known(.tagKeys), .requestTag: true
        case .resourceTag: isNew
        case .known(let key): key.rawValue.hasPrefix("secretsmanager:") || key.rawValue.hasPrefix("sts:")
        case .other(let name): name == "iam:policyarn" || name == "iam:passedtoservice"
        case .principalTag: false
        }
    }

    /// As it can be given.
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
