internal import Encodings
internal import Policies

/// The policies, resources and context that a simulation evaluates.
struct SimulationEvaluator: Sendable {
    /// A policy and its name in the simulator's output.
    struct NamedPolicy: Sendable {
        let name: String
        let policy: Policy
        private let ranges: [StatementRange]

        init(_ name: String, _ policy: Policy, text: String) {
            self.name = name
            self.policy = policy
            ranges = StatementRange.all(in: text)
        }

        func statement(_ number: Int) -> SimulationResult.Statement {
            SimulationResult.Statement(policyName: name, range: ranges.indices.contains(number) ? ranges[number] : nil)
        }
    }

    private let caller: Caller
    private let identityPolicies: [NamedPolicy]
    private let callerPolicies: CallerPolicies
    /// The permissions boundary as a standalone policy set; nil if there is no boundary.
    private let boundaryPolicies: CallerPolicies?
    private let resources: [(text: String, name: ResourceName)]
    private let resourcePolicy: NamedPolicy?
    private let accountID: String
    private let context: [String: ContextValue]

    init(_ simulation: Simulation, in account: AccountIdentities) throws(IdentityFailure) {
        var principal =
            try simulation.principalARN.map { arn throws(IdentityFailure) in try SimulatedPrincipal(arn, in: account) }
            ?? SimulatedPrincipal()
        for (position, document) in simulation.extraPolicies.enumerated() {
            let policy = try Self.parsePolicy(document, "Policy input list item \(position + 1)")
            principal.policies.append(NamedPolicy("PolicyInputList.\(position + 1)", policy, text: document))
        }
        var boundaries = principal.boundary.map { [$0] }
        if !simulation.boundaryPolicies.isEmpty {
            boundaries = []
            for (position, document) in simulation.boundaryPolicies.enumerated() {
                boundaries?.append(
                    try Self.parsePolicy(document, "Permissions boundary policy input list item \(position + 1)"))
            }
        }
        identityPolicies = principal.policies
        accountID = account.account
        let boundarySet = boundaries.map { PolicySet($0) }
        callerPolicies = CallerPolicies(
            identity: PolicySet(identityPolicies.map(\.policy)), permissionsBoundary: boundarySet)
        self.boundaryPolicies = boundarySet.map { CallerPolicies(identity: $0) }
        // Unless its ARN is complete, the caller is an unnamed user, by default of the account that is simulated.
        let callerARN = simulation.callerARN ?? principal.arn ?? ""
        let unnamedUser = "arn:\(account.partition):iam::\(Self.account(in: callerARN) ?? account.account):user/"
        caller = .identity(arn: ARN(callerARN) == nil ? unnamedUser : callerARN, id: principal.id)
        context = simulation.context.merging(principal.contextValues) { given, _ in given }

        let owner = simulation.resourceOwner ?? account.account
        resources = try (simulation.resources.isEmpty ? ["*"] : simulation.resources).map {
            text throws(IdentityFailure) in
            if text == "*" { return (text, .any(in: account.account)) }
            guard let name = ResourceName(arn: text, owner: Self.account(in: owner)) else {
                throw IdentityFailure(.invalidInput, "ResourceNames are not in a valid ARN format: \(text).")
            }
            guard !name.account.isEmpty else {
                // The wording is AWS's.
                throw IdentityFailure(.invalidInput, "'\(owner)' is not a valid as a Resource Owner.")
            }
            return (text, name)
        }
        do throws(PolicyError) {
            resourcePolicy = try simulation.resourcePolicy.map { document throws(PolicyError) in
                NamedPolicy("ResourcePolicy", try Policy(document, for: .resource), text: document)
            }
        } catch {
            throw IdentityFailure(.invalidInput, error.appendingExplanation("Invalid Resource Policy."))
        }
    }

    /// Accepts an account ID, or an ARN that may end after its account.
    private static func account(in text: String) -> String? {
        if text.utf8.count == 12, UInt64(text) != nil { return text }
        return ARN.fields(ofPattern: text).dropFirst(4).first.flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func parsePolicy(_ document: String, _ name: String) throws(IdentityFailure) -> Policy {
        do throws(PolicyError) { return try Policy(document, for: .identity) } catch {
            throw IdentityFailure(.invalidInput, error.appendingExplanation("\(name) has invalid content"))
        }
    }

    // MARK: Evaluation

    /// - Returns: Nil if the budget runs out before all resources are evaluated.
    func result(of action: String, _ budget: inout SimulationBudget) -> SimulationResult? {
        var results: [SimulationResult.ResourceResult] = []
        for resource in resources {
            let result = result(of: action, on: resource.name, resource.text, &budget)
            budget.addSize(result)
            guard !budget.isExhausted else { return nil }
            results.append(result)
        }
        return SimulationResult(action: action, resourceResults: results)
    }

    private func result(
        of action: String, on resource: ResourceName, _ text: String, _ budget: inout SimulationBudget
    ) -> SimulationResult.ResourceResult {
        let request = AccessRequest(caller: caller, action: Action(action), resource: resource)
        let explanation = callerPolicies.explain(
            request, resourcePolicy: resourcePolicy?.policy, steps: budget.stepBudget, context: contextValue)
        if explanation.decision == .tooCostly { budget.isDecisionTooCostly = true }
        let decision: SimulationResult.Decision =
            switch explanation.decision {
            case .allowed: .allowed
            case .implicitlyDenied, .tooCostly: .implicitDeny
            case .explicitlyDenied: .explicitDeny
            }
        let decidingStatements = explanation.statements.filter { statement in
            guard case .applies = statement.applicability, decision != .implicitDeny else { return false }
            return statement.isAllow == (decision == .allowed) && statement.reference.kind != .permissionsBoundary
        }
        // `failedCondition` has the form "operator key"; keep only the key.
        let failedConditionKeys = explanation.statements.compactMap {
            $0.failedCondition?.split(separator: " ", maxSplits: 1).last.map { String($0) }
        }
        budget.stepBudget.consume(failedConditionKeys.reduce(0) { $0 + 16 * $1.utf8.count })
        return SimulationResult.ResourceResult(
            resource: text, decision: decision,
            decidingStatements: decidingStatements.map(\.reference).compactMap { reference in
                (reference.kind == .resource ? resourcePolicy : identityPolicies[reference.position.policyIndex])?
                    .statement(
                        reference.position.statementIndex)
            },
            crossAccountDecisions: resource.account == accountID
                ? nil
                : SimulationResult.CrossAccountDecisions(
                    identity: explanation.decision(by: .identity), resource: explanation.decision(by: .resource)),
            missingKeys: Set(failedConditionKeys.filter { context[$0.lowercased()] == nil }).sorted(),
            isWithinBoundary: boundaryPolicies?.decide(request, context: contextValue).isAllowed)
    }

    private func contextValue(of key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(let key): context[key.rawValue]
        case .principalTag(let name): context["aws:principaltag/\(name)"]
        case .requestTag(let name): context["aws:requesttag/\(name)"]
        case .resourceTag(let name): context["aws:resourcetag/\(name)"] ?? context["secretsmanager:resourcetag/\(name)"]
        case .other(let name): context[name]
        }
    }
}

extension Explanation {
    /// The decision that the policies of one kind yield on their own.
    fileprivate func decision(by kind: PolicyKind) -> SimulationResult.Decision {
        let applicableStatements = statements.filter {
            if case .applies = $0.applicability { $0.reference.kind == kind } else { false }
        }
        return applicableStatements.isEmpty
            ? .implicitDeny : applicableStatements.allSatisfy(\.isAllow) ? .allowed : .explicitDeny
    }
}

/// A user, group or role of the account, prepared for a simulation.
struct SimulatedPrincipal {
    var policies: [SimulationEvaluator.NamedPolicy] = []
    private(set) var arn: String?
    private(set) var id: String?
    private(set) var boundary: Policy?
    /// Condition keys that are present in all of the principal's requests.
    private(set) var contextValues: [String: ContextValue] = [:]

    /// Creates an unspecified principal without policies.
    init() {}

    init(_ arn: String, in account: AccountIdentities) throws(IdentityFailure) {
        guard let parts = arn == "*" ? [] : ARN(arn)?.resource.split(separator: "/") else {
            throw IdentityFailure(.invalidInput, "Invalid ARN provided in the request: \(arn)")
        }
        guard let name = parts.last, parts.count > 1 else {
            throw IdentityFailure(
                .invalidInput, "Invalid Entity Arn: \(arn) does not clearly define entity type and name.")
        }
        let sortKey = SortKey(ignoringCase: String(name))
        var holders: [any PolicyHolding] = []
        switch parts[0] {
        case "user":
            if let user = account.users[sortKey] {
                holders = [user] + user.groups.compactMap { account.groups[id: $0] }
                contextValues["aws:username"] = .text(user.name)
            }
        case "group": holders = account.groups[sortKey].map { [$0] } ?? []
        case "role": holders = account.roles[sortKey].map { [$0] } ?? []
        default: break
        }
        guard let holder = holders.first, account.arn(of: holder) == arn else {
            throw IdentityFailure(.noSuchEntity, "Unable to retrieve specified IAM entity.")
        }
        self.arn = arn
        id = holder.id
        contextValues["aws:principalarn"] = .text(arn)
        contextValues["aws:principalaccount"] = .text(account.account)
        for tag in account.tags(ofPrincipal: holder.id) {
            contextValues["aws:principaltag/\(tag.key.lowercased())"] = .text(tag.value)
        }
        do throws(PolicyError) {
            for holder in holders { policies += try Self.namedPolicies(of: holder, in: account) }
            boundary = try (holder as? any BoundaryHolding)?.boundary.map { id throws(PolicyError) in
                try account.parsedPolicy(withID: id)
            }
        } catch {
            throw IdentityFailure(.serviceFailure, nil)
        }
    }

    /// Inline policies are named after their holder's kind and name.
    private static func namedPolicies(of holder: any PolicyHolding, in account: AccountIdentities) throws(PolicyError)
        -> [SimulationEvaluator.NamedPolicy]
    {
        var result: [SimulationEvaluator.NamedPolicy] = []
        for policy in holder.inlinePolicies {
            let name = "\(type(of: holder).kindName)_\(holder.name)_\(policy.name)"
            let document = account.effectiveDocument(policy.document, named: policy.name)
            result.append(
                SimulationEvaluator.NamedPolicy(name, try document.policy(for: .identity), text: policy.document.text))
        }
        for id in holder.attachedPolicies {
            let record = account.policyRecord(policyID: id)
            let text = record?.versions.first { $0.number == record?.defaultVersion }?.document.text
            result.append(
                SimulationEvaluator.NamedPolicy(
                    record?.name ?? id, try account.parsedPolicy(withID: id), text: text ?? ""))
        }
        return result
    }
}
