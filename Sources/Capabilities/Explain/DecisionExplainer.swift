internal import API
internal import Access
internal import IAM
internal import Identities
internal import Policies
internal import SignIn

/// Explains an access decision in sentences, and suggests what would change it.
struct DecisionExplainer {
    let caller: QueriedCaller
    let action: Action
    let resource: QueriedResource
    let explanation: Explanation
    /// The ARN by which resource and trust policies name the caller. For a session, this is the role's ARN.
    let callerARN: String
    let conditionValue: RequestContext

    var encryptedItem: EncryptedItem? { resource.key == nil ? nil : EncryptedItem(conditionValue) }
    var isSameAccount: Bool { resource.name.account == caller.principal.account }
    var applicableStatements: [Explanation.Statement] {
        explanation.statements.filter { if case .applies = $0.applicability { true } else { false } }
    }
    /// The applicable Allow statements of identity and resource policies, regardless of boundaries.
    private var grants: [Explanation.Statement] { allows(of: .identity) + allows(of: .resource) }

    func allows(of kind: PolicyKind) -> [Explanation.Statement] {
        applicableStatements.filter { $0.isAllow && $0.reference.kind == kind }
    }

    // MARK: The reason

    var reason: String {
        switch explanation.decision {
        case .allowed(by: .noPermissionRequired): return "Everybody may do this."
        case .allowed(by: .root): return "The root of an account may do everything in it that no policy forbids."
        case .allowed(by: .statement(let reference)):
            let crossAccountClause = isSameAccount ? "" : ", \(resource.policyLabel) lets the other account in"
            return "\(location(of: reference)) allows it\(crossAccountClause), and nothing forbids it."
                .capitalizingFirstLetter
        case .explicitlyDenied(by: let reference):
            return "\(location(of: reference)) forbids it. A Deny overrides any Allow.".capitalizingFirstLetter
        case .tooCostly: return Decision.tooCostlyReason.capitalizingFirstLetter
        case .implicitlyDenied(lacking: .identity):
            let noPolicyText = "No policy of \(caller.displayName) allows it"
            guard isSameAccount, resource.policy != nil else { return "\(noPolicyText)." }
            return isAllowedByResourcePolicy
                ? "\(noPolicyText), and \(resource.policyLabel) leaves it to them."
                : "\(noPolicyText), and \(resource.policyLabel) does not either."
        case .implicitlyDenied(lacking: .resource):
            guard resource.policy != nil else { return "Nothing lets \(caller.displayName) in from the other account." }
            return "\(resource.policyLabel) does not let \(caller.displayName) in.".capitalizingFirstLetter
        case .implicitlyDenied(lacking: let kind):
            return "\(policyName(for: kind)) does not allow it.".capitalizingFirstLetter
        }
    }

    var decidedBy: AccessAnswer.Statement? {
        let decidingReference: StatementReference? =
            switch explanation.decision {
            case .allowed(by: .statement(let reference)), .explicitlyDenied(by: let reference): reference
            case .allowed, .implicitlyDenied, .tooCostly: nil
            }
        return explanation.statements.first { $0.reference == decidingReference }.map(statement)
    }

    // MARK: What would change the decision

    var suggestedChanges: [Advice] {
        switch explanation.decision {
        case .allowed: return (grantRemovalNotes + explanation.statements.compactMap(inactiveDenyNote)).map(Advice.init)
        case .tooCostly: return []
        case .explicitlyDenied: return Advice.changes(of: steps)
        case .implicitlyDenied(lacking: let kind):
            let kinds = kind == .identity && isSameAccount ? [.identity, .resource] : [kind]
            let candidates = explanation.statements.filter { $0.isAllow && kinds.contains($0.reference.kind) }
            return (GrantAdvisor(explainer: self).teamNotes + candidates.compactMap(nearMissNote)).map(Advice.init)
                + Advice.changes(of: steps)
        }
    }

    /// The changes that together would allow the request.
    var steps: [Advice] {
        explanation.decision.isAllowed || explanation.decision == .tooCostly ? [] : AccessAdvisor(explainer: self).steps
    }

    /// Whether the secret's or role's policy admits the caller or the caller's account.
    private var isAllowedByResourcePolicy: Bool { !allows(of: .resource).isEmpty }

    private var grantRemovalNotes: [String] {
        var seen: Set<String> = []
        let locations = grants.map { location(of: $0.reference) }.filter { seen.insert($0).inserted }
        return locations.isEmpty
            ? []
            : ["It would be refused without \(locations.joined(separator: isSameAccount ? " and " : ", or without "))."]
    }

    /// Describes a Deny that would apply except that one of its conditions is not met.
    private func inactiveDenyNote(_ statement: Explanation.Statement) -> String? {
        guard !statement.isAllow, let condition = statement.failedCondition else { return nil }
        return
            "\(location(of: statement.reference)) would forbid it if this held: \(condition). \(describeValue(testedBy: condition))"
            .capitalizingFirstLetter
    }

    /// Describes an Allow that covers the action but fails on its resource or a condition.
    private func nearMissNote(_ statement: Explanation.Statement) -> String? {
        let locationText = location(of: statement.reference).capitalizingFirstLetter
        switch statement.applicability {
        case .resourceMismatch where canBeExtended(statement):
            return "\(locationText) allows the action on something else: let its Resource cover \(resource.text), too."
        case .applies, .actionMismatch, .resourceMismatch, .principalMismatch: return nil
        case .failedCondition:
            guard let condition = statement.failedCondition else { return nil }
            return "\(locationText) allows it only if this holds: \(condition). \(describeValue(testedBy: condition))"
        }
    }

    /// Whether one more resource in the statement would allow only this action, and only to the caller.
    private func canBeExtended(_ statement: Explanation.Statement) -> Bool {
        guard statement.reference.kind == .identity, !caller.isPerson, encryptedItem == nil else { return false }
        let source = caller.policySources[statement.reference.position.policyIndex]
        return source.arn == nil && source.holderKind != "group" && statement.conditionKeys.isEmpty
            && statement.actions(notMatching: []) == [action.name.lowercased()]
    }

    /// Describes the request's value for the key that a condition tests.
    private func describeValue(testedBy condition: String) -> String {
        Self.describeValue(testedBy: condition, conditionValue)
    }

    static func describeValue(testedBy condition: String, _ value: RequestContext) -> String {
        // `condition` is the operator followed by the key.
        let key = condition.split(separator: " ", maxSplits: 1).last.map { String($0) } ?? condition
        return switch value(ConditionKey(key)) {
        case nil: "The request has no \(key)."
        case .text(let text): "In the request, \(key) is '\(text)'."
        case .texts(let texts): "In the request, \(key) is \(texts.map { "'\($0)'" }.joined(separator: ", "))."
        case .tagCaseVariants(let texts):
            "In the request, \(key) has several spellings, with \(texts.map { "'\($0)'" }.joined(separator: " and "))."
        case .emailAddress(let text, let isVerified):
            "In the request, \(key) is '\(text)'\(isVerified ? "" : ", which the provider has not verified")."
        case .unknown: "The claim behind \(key) was unreadable or too large to keep, so it counts only for a Deny."
        case .time(let milliseconds): "In the request, \(key) is \(milliseconds / 1_000), in seconds since 1970."
        }
    }

    /// Returns notes about likely typos: unknown actions, and condition keys that no request has.
    func typoNotes(_ signIn: SignInSettings?) -> [String] {
        explanation.statements.flatMap { statement in
            QueriedAction.misspelledActions(in: statement).map {
                "\(location(of: statement.reference)) names '\($0)', which is no action: check the spelling."
                    .capitalizingFirstLetter
            }
                + statement.absentKeys(signIn).map {
                    "\(location(of: statement.reference)) asks for '\($0)', which no request has here: check the spelling."
                        .capitalizingFirstLetter
                }
        }
    }

    // MARK: Statements

    func statement(_ statement: Explanation.Statement) -> AccessAnswer.Statement { locator.statement(statement) }

    private var locator: StatementLocator {
        StatementLocator(
            callerName: caller.displayName, sources: caller.policySources, resourcePolicyLabel: resource.policyLabel)
    }
    func location(of reference: StatementReference) -> String { locator.location(of: reference) }
    func policyName(for kind: PolicyKind) -> String { locator.policyName(for: kind) }
}

/// Describes in words where a policy statement is located.
struct StatementLocator {
    /// The caller as it appears in sentences, such as `the user ci`.
    let callerName: String
    let sources: [PolicySource]
    let resourcePolicyLabel: String

    /// Nil unless the statement belongs to a grant to people.
    func grantLabel(of reference: StatementReference) -> String? {
        reference.kind == .identity ? sources[reference.position.policyIndex].grantLabel : nil
    }

    func location(of reference: StatementReference) -> String {
        if let label = grantLabel(of: reference) { return label }
        let name = reference.sid.map { " (\($0))" } ?? ""
        return "statement \(reference.position.statementIndex + 1)\(name) of \(policy(of: reference))"
    }

    func statement(_ statement: Explanation.Statement) -> AccessAnswer.Statement {
        let (applies, mismatch): (Bool, String?) =
            switch statement.applicability {
            case .applies: (true, nil)
            case .actionMismatch: (false, "action")
            case .resourceMismatch: (false, "resource")
            case .principalMismatch: (false, "principal")
            case .failedCondition: (false, "condition")
            }
        return AccessAnswer.Statement(
            place: location(of: statement.reference), policyArn: statement.reference.policyARN,
            sid: statement.reference.sid,
            effect: statement.isAllow ? .allow : .deny, applies: applies, mismatch: mismatch,
            condition: statement.failedCondition)
    }

    private func policy(of reference: StatementReference) -> String {
        guard reference.kind == .identity else { return policyName(for: reference.kind) }
        let source = sources[reference.position.policyIndex]
        return
            "the \(source.arn == nil ? "" : "managed ")policy \(source.policyName) of the \(source.holderKind) \(source.holderName)"
    }

    func policyName(for kind: PolicyKind) -> String {
        switch kind {
        case .identity: "a policy of \(callerName)"
        case .permissionsBoundary: "the permissions boundary of \(callerName)"
        case .session: "the policy of the session"
        case .resource: resourcePolicyLabel
        }
    }
}

extension String {
    /// The string with its first letter capitalized.
    var capitalizingFirstLetter: String { prefix(1).uppercased() + dropFirst() }
}
