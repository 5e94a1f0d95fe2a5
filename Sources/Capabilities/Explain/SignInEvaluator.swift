internal import API
internal import Access
internal import CommandLine
internal import Identities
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
        guard let settings = try services.state.store.signIn.settings() else {
            throw CommandFailure(SignInFailure.disabled.message)
        }
        let (person, note) = try person(settings)
        let trustCheck = try checkRoleTrust(of: person, settings)
        let issuer = Issuer(url: settings.issuer)?.nameAsWritten ?? settings.issuer
        var answer = AccessAnswer(
            decision: .implicitDeny, principal: query.principal, action: "SignIn", resource: trustCheck.role.arn,
            reason: "", notes: [note])
        let grantAdvice = Self.grantAdvice(for: person, trustCheck.role)
        guard trustCheck.isAllowedByToken else {
            return answer.refused("The provider's token lists other roles.", "List this role at the provider.")
        }
        guard let trustPolicy = trustCheck.trustPolicy else {
            return answer.refused(
                "No Allow in \(Self.policyLabel) requires conclave:SignIn, so nobody can sign in to the role.",
                grantAdvice)
        }
        let contextOverrides = contextOverrides(issuer: issuer)
        let conditionValue = { (key: ConditionKey) in contextOverrides[key] ?? trustCheck.value(key) }
        let explanation = CallerPolicies.none.explain(
            trustCheck.request, resourcePolicy: trustPolicy, context: conditionValue)
        let locator = StatementLocator(callerName: person.name, sources: [], resourcePolicyLabel: Self.policyLabel)
        answer.decision = AccessAnswer.Decision(explanation.decision)
        answer.statements = explanation.statements.map(locator.statement)
        let usesSourceIP = explanation.statements.contains {
            $0.conditionKeys.contains { ConditionKey($0) == .known(.sourceIP) }
        }
        if usesSourceIP, contextOverrides[.known(.sourceIP)] == nil { answer.missingContext = ["aws:SourceIp"] }
        answer.decidedBy = answer.statements.first { $0.applies && $0.effect == (answer.allowed ? .allow : .deny) }
        if let place = answer.decidedBy?.place {
            answer.reason =
                "\(place) \(answer.allowed ? "admits them, and nothing forbids it." : "forbids it. A Deny overrides any Allow.")"
                .capitalizingFirstLetter
            answer.changes =
                answer.allowed ? [] : [Advice(kind: .exclusion, text: "Exclude only this person from \(place).")]
            return answer
        }
        answer.reason = "No statement of \(Self.policyLabel) admits them."
        let notes = Self.explainUnmatchedGrants(answer.statements, trustCheck, issuer: issuer, conditionValue)
        answer.changes += (notes + [grantAdvice]).map(Advice.init)
        return answer
    }

    /// The query's context values. A key without a prefix names a claim of the issuer.
    private func contextOverrides(issuer: String) -> [ConditionKey: ContextValue] {
        var overrides: [ConditionKey: ContextValue] = [:]
        for (key, texts) in query.context {
            overrides[ConditionKey(key.contains(":") ? key : "\(issuer):\(key)")] =
                texts.count == 1 ? .text(texts[0]) : .texts(texts)
        }
        return overrides
    }

    private static func grantAdvice(for person: Person, _ role: SignInRole) -> String {
        guard role.name != AccessGrant.roleName else {
            return "Grant them something, with a key of account \(role.account): "
                + "conclave access grant --team TEAM --read 'FOLDER/*'"
        }
        return
            "Admit them, with a key of account \(role.account): conclave sign-in grant --role \(role.name.asShellWord) "
            + (person.groups.isEmpty
                ? person.email.map { "--email \($0.asShellWord)" } ?? "--group GROUP" : "--group GROUP")
    }

    /// Explains why each existing grant does not admit the person.
    private static func explainUnmatchedGrants(
        _ statements: [AccessAnswer.Statement], _ trustCheck: RoleTrustCheck, issuer: String,
        _ conditionValue: (ConditionKey) -> ContextValue?
    ) -> [String] {
        var changes: [String] = []
        for otherIssuer in trustCheck.otherIssuers {
            changes.append(
                "The role has a grant for the issuer \(otherIssuer), but people now sign in through \(issuer). Grant it again."
            )
        }
        for statement in statements where statement.effect == .allow {
            guard let condition = statement.condition else { continue }
            let valueDescription = DecisionExplainer.describeValue(testedBy: condition, conditionValue)
            changes.append(
                "\(statement.place) admits them only if this holds: \(condition). \(valueDescription)"
                    .capitalizingFirstLetter)
        }
        return changes
    }

    /// Returns the person with the provider's claims from their last sign-in, or else with claims derived from the name
    /// alone.
    private func person(_ settings: SignInSettings) throws -> (Person, note: String) {
        let name = query.principal
        let now = services.now()
        if let newestSession = try services.signIns(of: name, in: onlyAccount).first {
            return (newestSession.person, "Groups and other claims are those of their newest session.")
        }
        guard let person = query.assumedPerson(settings, at: now) else {
            throw CommandFailure("name the person by an address, or by the provider's subject")
        }
        return (person, query.assumptionsNote)
    }

    private func checkRoleTrust(of person: Person, _ settings: SignInSettings) throws -> RoleTrustCheck {
        let text = query.resource
        let name = String(text.split(separator: "/").last ?? "")
        var matches: [RoleTrustCheck] = []
        for id in try onlyAccount.map({ [$0] }) ?? services.identities.accountIDs() {
            guard let account = try services.identities.account(id),
                let trustCheck = RoleTrustCheck(
                    of: person, toRole: name, in: account, from: SignInOrigin(address: nil, userAgent: nil), settings,
                    services),
                !text.contains(":") || trustCheck.role.arn == text
            else { continue }
            matches.append(trustCheck)
        }
        guard let first = matches.first else {
            throw CommandFailure(
                "no enabled account has the role '\(text)'; 'conclave with aws iam list-roles' lists the roles")
        }
        guard matches.count == 1 else {
            throw CommandFailure(
                "\(matches.count) roles have the name '\(name)': give an ARN, such as \(first.role.arn)")
        }
        return first
    }
}
