internal import API
internal import Access
internal import CommandLine
internal import Operator
internal import Policies
internal import SignIn
internal import State

/// Evaluates whether a person may sign in to a role, for an access query with the action `SignIn`.
struct SignInEvaluator {
    private static let policyLabel = "the role's trust policy"

    let query: AccessQuery
    let services: Services
    /// The only account whose roles and sessions the answer may reveal; nil for all.
    let onlyAccount: AccountID?

    static func applies(to query: AccessQuery) -> Bool {
        let name = ActionName(query.action)
        return name.name.lowercased() == "signin" && [nil, "conclave", "signin"].contains(name.service)
    }

    func answer() throws -> AccessAnswer {
        guard let settings = try services.state.store.signInSettings() else {
            throw OperatorError(SignInFailure.disabled.message)
        }
        let (person, note) = try person(settings)
        let admission = try admission(of: person, settings)
        let issuer = Issuer(url: settings.issuer)?.spelling ?? settings.issuer
        var answer = AccessAnswer(
            decision: .implicitDeny, principal: query.principal, action: "SignIn", resource: admission.role.arn,
            reason: "", notes: [note])
        let grant =
            "Admit them, with a key of account \(admission.role.account): conclave sign-in grant --role \(admission.role.name.asShellWord) "
            + (person.groups.isEmpty
                ? person.email.map { "--email \($0.asShellWord)" } ?? "--group GROUP" : "--group GROUP")
        guard admission.isListed else {
            return answer.refused("The provider's token lists other roles.", "List this role at the provider.")
        }
        guard let trust = admission.trust else {
            return answer.refused(
                "No Allow in \(Self.policyLabel) requires conclave:SignIn, so nobody can sign in to the role.", grant)
        }
        var given: [ConditionKey: ContextValue] = [:]
        for (key, texts) in query.context {
            given[ConditionKey(key.contains(":") ? key : "\(issuer):\(key)")] =
                texts.count == 1 ? .text(texts[0]) : .texts(texts)
        }
        let value = { (key: ConditionKey) in given[key] ?? admission.value(key) }
        let explanation = CallerPolicies.none.explain(admission.request, resourcePolicy: trust, context: value)
        let locator = StatementLocator(caller: person.name, sources: [], resourcePolicy: Self.policyLabel)
        answer.decision = AccessAnswer.Decision(explanation.decision)
        answer.statements = explanation.statements.map(locator.statement)
        let usesSourceIP = explanation.statements.contains {
            $0.conditionKeys.contains { ConditionKey($0) == .known(.sourceIP) }
        }
        if usesSourceIP, given[.known(.sourceIP)] == nil { answer.missingContext = ["aws:SourceIp"] }
        answer.decidedBy = answer.statements.first { $0.applies && $0.effect == (answer.allowed ? "Allow" : "Deny") }
        if let place = answer.decidedBy?.place {
            answer.reason =
                "\(place) \(answer.allowed ? "admits them, and nothing forbids it." : "forbids it. A Deny overrides any Allow.")"
                .asSentence
            answer.changes = answer.allowed ? [] : ["Remove \(place), or exclude this person from it."]
            return answer
        }
        answer.reason = "No statement of \(Self.policyLabel) admits them."
        for other in admission.otherIssuers {
            answer.changes.append(
                "The role has a grant for the issuer \(other), but people now sign in through \(issuer). Grant it again."
            )
        }
        for statement in answer.statements where statement.effect == "Allow" {
            guard let condition = statement.condition else { continue }
            let fact = DecisionExplainer.describeValue(testedBy: condition, value)
            answer.changes.append("\(statement.place) admits them only if this holds: \(condition). \(fact)".asSentence)
        }
        answer.changes.append(grant)
        return answer
    }

    /// Returns the person with the provider's claims from their last sign-in, or else with claims derived from the name
    /// alone.
    private func person(_ settings: SignInSettings) throws -> (Person, note: String) {
        let name = query.principal
        let now = services.now()
        if let last = try services.signIns(of: name, in: onlyAccount).first {
            return (last.person, "Groups and other claims are those of their newest session.")
        }
        var token: [String: Claims.Value] = [
            "sub": .one(name), "aud": .one(settings.clientId), "email": .one(name), "email_verified": .one("true"),
        ]
        if let claim = settings.nameClaim?.lowercased() { token[claim] = .one(name) }
        token["hd"] = name.split(separator: "@").dropFirst().last.map { .one(String($0)) }
        guard let person = try? Person(token: token, settings: settings, at: now) else {
            throw OperatorError("name the person by an address, or by the provider's subject")
        }
        let hasGroups = query.context.contains { key, _ in key.lowercased().split(separator: ":").last == "groups" }
        let unknown = hasGroups ? "." : " and their groups are not known. Give each: --context groups=GROUP"
        return (person, "They have no session, so an address counts as verified\(unknown)")
    }

    private func admission(of person: Person, _ settings: SignInSettings) throws -> RoleTrustCheck {
        let text = query.resource
        let name = String(text.split(separator: "/").last ?? "")
        var found: [RoleTrustCheck] = []
        for id in try onlyAccount.map({ [$0] }) ?? services.identities.accountIDs() {
            guard let account = try services.identities.account(id),
                let admission = RoleTrustCheck(
                    of: person, toRole: name, in: account, from: SignInOrigin(address: nil, userAgent: nil), settings,
                    services),
                !text.contains(":") || admission.role.arn == text
            else { continue }
            found.append(admission)
        }
        guard let first = found.first else {
            throw OperatorError("no enabled account has the role '\(text)'; 'aws iam list-roles' lists the roles")
        }
        guard found.count == 1 else {
            throw OperatorError("\(found.count) roles have the name '\(name)': give an ARN, such as \(first.role.arn)")
        }
        return first
    }
}
