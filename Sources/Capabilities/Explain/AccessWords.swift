internal import Access
internal import IAM
internal import Identities
internal import Policies
internal import SignIn

/// Says a decision in words, for somebody who wants another one.
struct AccessWords {
    let caller: AskedCaller
    let action: Action
    let resource: AskedResource
    let explanation: Explanation
    /// As which policies of secrets and roles name the caller: of a session, the role's.
    let arn: String
    let value: RequestContext

    private var isOneAccount: Bool { resource.name.account == caller.principal.account }
    private var applying: [Explanation.Statement] {
        explanation.statements.filter { if case .applies = $0.applicability { true } else { false } }
    }
    /// Those that let the caller do it, as far as no boundary is in the way.
    private var grants: [Explanation.Statement] { applying.filter { $0.isAllow && [.identity, .resource].contains($0.reference.kind) } }

    // MARK: The reason

    var reason: String {
        switch explanation.decision {
        case .allowed(by: .everybody): return "Everybody may do this."
        case .allowed(by: .root): return "The root of an account may do everything in it that no policy forbids."
        case .allowed(by: .statement(let reference)):
            let consent = isOneAccount ? "" : ", \(resource.policyWords) lets the other account in"
            return "\(place(of: reference)) allows it\(consent), and nothing forbids it.".asSentence
        case .explicitlyDenied(by: let reference): return "\(place(of: reference)) forbids it. A Deny overrides any Allow.".asSentence
        case .tooCostly: return Decision.tooCostlyReason.asSentence
        case .implicitlyDenied(lacking: .identity):
            let nobody = "No policy of \(caller.words) allows it"
            guard isOneAccount, resource.policy != nil else { return "\(nobody)." }
            return isLetIn ? "\(nobody), and \(resource.policyWords) leaves it to them." : "\(nobody), and \(resource.policyWords) does not either."
        case .implicitlyDenied(lacking: .resource):
            guard resource.policy != nil else { return "Nothing lets \(caller.words) in from the other account." }
            return "\(resource.policyWords) does not let \(caller.words) in.".asSentence
        case .implicitlyDenied(lacking: let kind): return "\(words(for: kind)) does not allow it.".asSentence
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

    // MARK: What would change it

    var changes: [String] {
        switch explanation.decision {
        case .allowed: return withoutGrants + explanation.statements.compactMap(sleepingDenial)
        case .tooCostly: return []
        case .explicitlyDenied:
            let denials = applying.filter { !$0.isAllow }.map { "Remove \(place(of: $0.reference)), or exclude this request from it." }
            return denials + (grants.isEmpty && caller.principal.kind != .root ? ["Then add an Allow: no policy has one for this call."] : [])
        case .implicitlyDenied(lacking: let kind):
            let kinds = kind == .identity && isOneAccount ? [.identity, .resource] : [kind]
            return explanation.statements.filter { $0.isAllow && kinds.contains($0.reference.kind) }.compactMap(nearMiss) + proposals(lacking: kind)
        }
    }

    /// Whether the policy of the secret or role lets the caller in, or its account.
    private var isLetIn: Bool { grants.contains { $0.reference.kind == .resource } }

    /// What would be enough.
    private func proposals(lacking kind: PolicyKind) -> [String] {
        guard kind == .identity, !isLetIn else { return [proposal(for: kind)] }
        // A trust policy or key policy that names the caller is enough within the account, and nothing is without it.
        if isOneAccount { return [proposal(for: resource.policy?.use == .trust || resource.key != nil ? .resource : .identity)] }
        return [proposal(for: .identity), "Besides: \(proposal(for: .resource))"]
    }

    private var withoutGrants: [String] {
        let places = grants.map { place(of: $0.reference) }
        return places.isEmpty ? [] : ["It would be refused without \(places.joined(separator: isOneAccount ? " and " : ", or without "))."]
    }

    /// A denial that is kept out by a condition alone.
    private func sleepingDenial(_ statement: Explanation.Statement) -> String? {
        guard !statement.isAllow, let condition = statement.failedCondition else { return nil }
        return "\(place(of: statement.reference)) would forbid it if this held: \(condition). \(fact(behind: condition))".asSentence
    }

    private func nearMiss(_ statement: Explanation.Statement) -> String? {
        let place = place(of: statement.reference).asSentence
        switch statement.applicability {
        case .applies, .otherAction: return nil
        case .otherResource: return "\(place) allows the action on something else: let its Resource cover \(resource.text), too."
        // The usual statement of a key allows everything, its deletion too.
        case .otherPrincipal where resource.key != nil: return nil
        case .otherPrincipal: return "\(place) allows it to others: name \(arn) in its Principal, too."
        case .failedCondition:
            guard let condition = statement.failedCondition else { return nil }
            return "\(place) allows it only if this holds: \(condition). \(fact(behind: condition))"
        }
    }

    /// A whole policy where there may be a new one, else what belongs into that which is there.
    private func proposal(for kind: PolicyKind) -> String {
        let start = #"{"Effect":"Allow","Action":"\#(action.name)""#
        func policy(_ statement: String) -> String { #"{"Version":"2012-10-17","Statement":[\#(statement)]}"# }
        switch kind {
        case .resource:
            let isSecret = resource.policyWords == AskedResource.secretPolicyWords
            let statement = #"\#(start),"Principal":{"AWS":"\#(arn)"}\#(isSecret || resource.key != nil ? #","Resource":"*""# : "")}"#
            return isSecret && resource.policy == nil
                ? "Give the secret this policy: \(policy(statement))" : "Put this statement into \(resource.policyWords): \(statement)"
        case .identity: return #"Give \#(caller.words) this policy: \#(policy(#"\#(start),"Resource":"\#(resource.text)"}"#))"#
        case .permissionsBoundary, .session:
            return #"Put this statement into \#(words(for: kind)): \#(start),"Resource":"\#(resource.text)"}"#
        }
    }

    /// What the request has where a condition looks.
    private func fact(behind condition: String) -> String { Self.fact(behind: condition, value) }

    static func fact(behind condition: String, _ value: RequestContext) -> String {
        // Operator, then key.
        let key = condition.split(separator: " ", maxSplits: 1).last.map { String($0) } ?? condition
        return switch value(ConditionKey(key)) {
        case nil: "The request has no \(key)."
        case .text(let text): "In the request, \(key) is '\(text)'."
        case .texts(let texts): "In the request, \(key) is \(texts.map { "'\($0)'" }.joined(separator: ", "))."
        case .spellings(let texts): "In the request, \(key) has several spellings, with \(texts.map { "'\($0)'" }.joined(separator: " and "))."
        case .address(let text, let isVerified): "In the request, \(key) is '\(text)'\(isVerified ? "" : ", which the provider has not verified")."
        case .unknown: "The claim behind \(key) was unreadable or too large to keep, so it counts only for a Deny."
        case .time(let milliseconds): "In the request, \(key) is \(milliseconds / 1_000), in seconds since 1970."
        }
    }

    /// What does not mean what it looks like.
    func slips(_ signIn: SignInSettings?) -> [String] {
        explanation.statements.flatMap { statement in
            AskedAction.slips(in: statement).map {
                "\(place(of: statement.reference)) names '\($0)', which is no action: check the spelling.".asSentence
            }
                + statement.absentKeys(signIn).map {
                    "\(place(of: statement.reference)) asks for '\($0)', which no request has here: check the spelling.".asSentence
                }
        }
    }

    // MARK: Statements

    func statement(_ statement: Explanation.Statement) -> AccessAnswer.Statement { places.statement(statement) }

    private var places: StatementPlaces { StatementPlaces(caller: caller.words, sources: caller.sources, resourcePolicy: resource.policyWords) }
    private func place(of reference: StatementReference) -> String { places.place(of: reference) }
    private func words(for kind: PolicyKind) -> String { places.words(for: kind) }
}

/// Says where a statement stands.
struct StatementPlaces {
    /// For sentences: `the user ci`.
    let caller: String
    let sources: [PolicySource]
    let resourcePolicy: String

    func place(of reference: StatementReference) -> String {
        let name = reference.sid.map { " (\($0))" } ?? ""
        return "statement \(reference.place.statement + 1)\(name) of \(policy(of: reference))"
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
            place: place(of: statement.reference), policyArn: statement.reference.policyARN, sid: statement.reference.sid,
            effect: statement.isAllow ? "Allow" : "Deny", applies: applies, mismatch: mismatch, condition: statement.failedCondition)
    }

    private func policy(of reference: StatementReference) -> String {
        guard reference.kind == .identity else { return words(for: reference.kind) }
        let source = sources[reference.place.policy]
        return "the \(source.arn == nil ? "" : "managed ")policy \(source.name) of the \(source.holderKind) \(source.holder)"
    }

    func words(for kind: PolicyKind) -> String {
        switch kind {
        case .identity: "a policy of \(caller)"
        case .permissionsBoundary: "the permissions boundary of \(caller)"
        case .session: "the policy of the session"
        case .resource: resourcePolicy
        }
    }
}

extension String {
    /// With a capital at the start, as a sentence has it.
    var asSentence: String { prefix(1).uppercased() + dropFirst() }
}
