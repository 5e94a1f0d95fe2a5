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
    let arn: String
    let value: RequestContext

    private var isSameAccount: Bool { resource.name.account == caller.principal.account }
    private var applicableStatements: [Explanation.Statement] {
        explanation.statements.filter { if case .applies = $0.applicability { true } else { false } }
    }
    /// The applicable Allow statements of identity and resource policies, regardless of boundaries.
    private var grants: [Explanation.Statement] {
        applicableStatements.filter { $0.isAllow && [.identity, .resource].contains($0.reference.kind) }
    }

    // MARK: The reason

    var reason: String {
        switch explanation.decision {
        case .allowed(by: .everybody): return "Everybody may do this."
        case .allowed(by: .root): return "The root of an account may do everything in it that no policy forbids."
        case .allowed(by: .statement(let reference)):
            let consent = isSameAccount ? "" : ", \(resource.policyLabel) lets the other account in"
            return "\(place(of: reference)) allows it\(consent), and nothing forbids it.".asSentence
        case .explicitlyDenied(by: let reference):
            return "\(place(of: reference)) forbids it. A Deny overrides any Allow.".asSentence
        case .tooCostly: return Decision.tooCostlyReason.asSentence
        case .implicitlyDenied(lacking: .identity):
            let noPolicyText = "No policy of \(caller.displayName) allows it"
            guard isSameAccount, resource.policy != nil else { return "\(noPolicyText)." }
            return isAllowedByResourcePolicy
                ? "\(noPolicyText), and \(resource.policyLabel) leaves it to them."
                : "\(noPolicyText), and \(resource.policyLabel) does not either."
        case .implicitlyDenied(lacking: .resource):
            guard resource.policy != nil else { return "Nothing lets \(caller.displayName) in from the other account." }
            return "\(resource.policyLabel) does not let \(caller.displayName) in.".asSentence
        case .implicitlyDenied(lacking: let kind): return "\(policyName(for: kind)) does not allow it.".asSentence
        }
    }

    var decidedBy: AccessAnswer.Statement? {
        let deciding: StatementReference? =
            switch explanation.decision {
            case .allowed(by: .statement(let reference)), .explicitlyDenied(by: let reference): reference
            case .allowed, .implicitlyDenied, .tooCostly: nil
            }
        return explanation.statements.first { $0.reference == deciding }.map(statement)
    }

    // MARK: What would change the decision

    var changes: [String] {
        switch explanation.decision {
        case .allowed: return grantRemovalNotes + explanation.statements.compactMap(inactiveDenyNote)
        case .tooCostly: return []
        case .explicitlyDenied:
            let denials = applicableStatements.filter { !$0.isAllow }.map {
                "Remove \(place(of: $0.reference)), or exclude this request from it."
            }
            return denials
                + (grants.isEmpty && caller.principal.kind != .root
                    ? ["Then add an Allow: no policy has one for this call."] : [])
        case .implicitlyDenied(lacking: let kind):
            let kinds = kind == .identity && isSameAccount ? [.identity, .resource] : [kind]
            return explanation.statements.filter { $0.isAllow && kinds.contains($0.reference.kind) }.compactMap(
                nearMiss) + suggestions(lacking: kind)
        }
    }

    /// Whether the secret's or role's policy admits the caller or the caller's account.
    private var isAllowedByResourcePolicy: Bool { grants.contains { $0.reference.kind == .resource } }

    /// Suggests policy changes that would be sufficient to allow the call.
    private func suggestions(lacking kind: PolicyKind) -> [String] {
        guard kind == .identity, !isAllowedByResourcePolicy else { return [suggestion(for: kind)] }
        // Within one account, a trust policy or key policy that names the caller is both necessary and sufficient.
        if isSameAccount {
            return [suggestion(for: resource.policy?.use == .trust || resource.key != nil ? .resource : .identity)]
        }
        return [suggestion(for: .identity), "Besides: \(suggestion(for: .resource))"]
    }

    private var grantRemovalNotes: [String] {
        let places = grants.map { place(of: $0.reference) }
        return places.isEmpty
            ? []
            : ["It would be refused without \(places.joined(separator: isSameAccount ? " and " : ", or without "))."]
    }

    /// Describes a Deny that would apply except that one of its conditions is not met.
    private func inactiveDenyNote(_ statement: Explanation.Statement) -> String? {
        guard !statement.isAllow, let condition = statement.failedCondition else { return nil }
        return
            "\(place(of: statement.reference)) would forbid it if this held: \(condition). \(describeValue(testedBy: condition))"
            .asSentence
    }

    private func nearMiss(_ statement: Explanation.Statement) -> String? {
        let place = place(of: statement.reference).asSentence
        switch statement.applicability {
        case .applies, .otherAction: return nil
        case .otherResource:
            return "\(place) allows the action on something else: let its Resource cover \(resource.text), too."
        // Do not suggest joining a key's statement: the usual one allows everything, including deleting the key.
        case .otherPrincipal where resource.key != nil: return nil
        case .otherPrincipal: return "\(place) allows it to others: name \(arn) in its Principal, too."
        case .failedCondition:
            guard let condition = statement.failedCondition else { return nil }
            return "\(place) allows it only if this holds: \(condition). \(describeValue(testedBy: condition))"
        }
    }

    /// Suggests a whole policy where a new one can be added; otherwise a statement for the existing policy.
    private func suggestion(for kind: PolicyKind) -> String {
        let start = #"{"Effect":"Allow","Action":"\#(action.name)""#
        func policy(_ statement: String) -> String { #"{"Version":"2012-10-17","Statement":[\#(statement)]}"# }
        switch kind {
        case .resource:
            let isSecret = resource.policyLabel == QueriedResource.secretPolicyLabel
            let statement =
                #"\#(start),"Principal":{"AWS":"\#(arn)"}\#(isSecret || resource.key != nil ? #","Resource":"*""# : "")}"#
            return isSecret && resource.policy == nil
                ? "Give the secret this policy: \(policy(statement))"
                : "Put this statement into \(resource.policyLabel): \(statement)"
        case .identity:
            return
                #"Give \#(caller.displayName) this policy: \#(policy(#"\#(start),"Resource":"\#(resource.text)"}"#))"#
        case .permissionsBoundary, .session:
            return #"Put this statement into \#(policyName(for: kind)): \#(start),"Resource":"\#(resource.text)"}"#
        }
    }

    /// Describes the request's value for the key that a condition tests.
    private func describeValue(testedBy condition: String) -> String { Self.describeValue(testedBy: condition, value) }

    static func describeValue(testedBy condition: String, _ value: RequestContext) -> String {
        // `condition` is the operator followed by the key.
        let key = condition.split(separator: " ", maxSplits: 1).last.map { String($0) } ?? condition
        return switch value(ConditionKey(key)) {
        case nil: "The request has no \(key)."
        case .text(let text): "In the request, \(key) is '\(text)'."
        case .texts(let texts): "In the request, \(key) is \(texts.map { "'\($0)'" }.joined(separator: ", "))."
        case .spellings(let texts):
            "In the request, \(key) has several spellings, with \(texts.map { "'\($0)'" }.joined(separator: " and "))."
        case .address(let text, let isVerified):
            "In the request, \(key) is '\(text)'\(isVerified ? "" : ", which the provider has not verified")."
        case .unknown: "The claim behind \(key) was unreadable or too large to keep, so it counts only for a Deny."
        case .time(let milliseconds): "In the request, \(key) is \(milliseconds / 1_000), in seconds since 1970."
        }
    }

    /// Returns notes about likely typos: unknown actions, and condition keys that no request has.
    func typoNotes(_ signIn: SignInSettings?) -> [String] {
        explanation.statements.flatMap { statement in
            QueriedAction.misspelledActions(in: statement).map {
                "\(place(of: statement.reference)) names '\($0)', which is no action: check the spelling.".asSentence
            }
                + statement.absentKeys(signIn).map {
                    "\(place(of: statement.reference)) asks for '\($0)', which no request has here: check the spelling."
                        .asSentence
                }
        }
    }

    // MARK: Statements

    func statement(_ statement: Explanation.Statement) -> AccessAnswer.Statement { locator.statement(statement) }

    private var locator: StatementLocator {
        StatementLocator(caller: caller.displayName, sources: caller.sources, resourcePolicy: resource.policyLabel)
    }
    private func place(of reference: StatementReference) -> String { locator.place(of: reference) }
    private func policyName(for kind: PolicyKind) -> String { locator.policyName(for: kind) }
}

/// Describes in words where a policy statement is located.
struct StatementLocator {
    /// The caller as it appears in sentences, such as `the user ci`.
    let caller: String
    let sources: [PolicySource]
    let resourcePolicy: String

    func place(of reference: StatementReference) -> String {
        let name = reference.sid.map { " (\($0))" } ?? ""
        return "statement \(reference.position.statement + 1)\(name) of \(policy(of: reference))"
    }

    func statement(_ statement: Explanation.Statement) -> AccessAnswer.Statement {
        let (applies, mismatch): (Bool, String?) =
            switch statement.applicability {
            case .applies: (true, nil)
            case .otherAction: (false, "action")
            case .otherResource: (false, "resource")
            case .otherPrincipal: (false, "principal")
            case .failedCondition: (false, "condition")
            }
        return AccessAnswer.Statement(
            place: place(of: statement.reference), policyArn: statement.reference.policyARN,
            sid: statement.reference.sid,
            effect: statement.isAllow ? "Allow" : "Deny", applies: applies, mismatch: mismatch,
            condition: statement.failedCondition)
    }

    private func policy(of reference: StatementReference) -> String {
        guard reference.kind == .identity else { return policyName(for: reference.kind) }
        let source = sources[reference.position.policy]
        return
            "the \(source.arn == nil ? "" : "managed ")policy \(source.name) of the \(source.holderKind) \(source.holder)"
    }

    func policyName(for kind: PolicyKind) -> String {
        switch kind {
        case .identity: "a policy of \(caller)"
        case .permissionsBoundary: "the permissions boundary of \(caller)"
        case .session: "the policy of the session"
        case .resource: resourcePolicy
        }
    }
}

extension String {
    /// The string with its first letter capitalized.
    var asSentence: String { prefix(1).uppercased() + dropFirst() }
}
