internal import API
internal import Access
internal import CommandLine
internal import IAM
internal import Identities
internal import JSON
internal import Policies

/// Finds the narrowest changes that allow a refused request.
///
/// No change gives a right to anybody but the caller. People share their role, and groups, managed policies and
/// boundaries are shared too, so a statement for any of them gets a condition that names the caller.
struct AccessAdvisor {
    let explainer: DecisionExplainer

    private var caller: QueriedCaller { explainer.caller }
    private var resource: QueriedResource { explainer.resource }
    /// The person's `aws:SourceIdentity`, which tells apart the people in a role.
    private var personName: String { caller.sessionName ?? "PERSON" }

    /// The changes, all of which are needed.
    var steps: [Advice] {
        let denials = explainer.applicableStatements.filter { !$0.isAllow }
        return denials.map { Advice(kind: .exclusion, text: exclusion(from: $0)) } + allowSteps
            + (isLimitedByBoundary ? [Advice(boundaryStep)] : [])
    }

    /// A condition key and its value that only this person has in their role, as a JSON member.
    private var personCondition: String {
        // Others who assume the same role may be able to choose their source identity, but not a claim.
        guard caller.isDerivedFromSignIn, let person = caller.person?.identity else {
            return #""aws:SourceIdentity":"\#(personName)""#
        }
        let object = JSONWriter.text { json in
            json.name("\(person.issuer):sub")
            json.string(person.subject.replacing("${", with: "${$}{"))
        }
        return String(object.dropFirst().dropLast())
    }

    private func exclusion(from denial: Explanation.Statement) -> String {
        let (noun, condition) =
            if !caller.isPerson {
                ("caller", #""aws:PrincipalArn":"\#(explainer.callerARN)""#)
            } else if caller.isDerivedFromSignIn {
                ("person", personCondition)
            } else {
                ("person", #""aws:userid":"\#(caller.principal.ownerID):\#(personName)""#)
            }
        // A statement has no way to except one combination of caller, action and resource.
        let forbidsOnlyThis =
            denial.reference.kind == .resource && resource.key == nil
            && denial.actions(notMatching: []) == [explainer.action.name.lowercased()]
        return "Exclude only this \(noun) from \(explainer.location(of: denial.reference)), "
            + #"with the condition "StringNotEquals":{\#(condition)}."#
            + (denial.conditionKeys.isEmpty ? "" : " Merge it into the conditions that are there.")
            + (forbidsOnlyThis ? "" : " Warning: that frees them from everything that this Deny forbids.")
    }

    // MARK: Missing Allows

    /// How closely the best Allow of the resource's policy names the caller.
    private var resourceMatch: PrincipalMatch? {
        explainer.allows(of: .resource).compactMap {
            if case .applies(let match) = $0.applicability { match } else { nil }
        }.max()
    }

    private var allowSteps: [Advice] {
        let hasIdentityAllow = caller.principal.kind == .root || !explainer.allows(of: .identity).isEmpty
        guard explainer.isSameAccount else {
            return (hasIdentityAllow ? [] : [Advice(identityStep)])
                + (resourceMatch == nil ? [Advice(resourceStep)] : [])
        }
        if let resourceMatch, resourceMatch > .account { return [] }
        // A trust policy or key policy that names the caller is both necessary and sufficient.
        if resourceMatch == nil, resource.policy?.use == .trust || resource.key != nil { return [Advice(resourceStep)] }
        if hasIdentityAllow { return [] }
        if let step = GrantAdvisor(explainer: explainer).step { return [step] }
        // In a role of their own, the person would lose the right that made them need the key.
        return [Advice(caller.isInSharedRole && resource.key != nil ? resourceStep : identityStep)]
    }

    private var isLimitedByBoundary: Bool {
        guard explainer.explanation.statements.contains(where: { $0.reference.kind == .permissionsBoundary }),
            explainer.allows(of: .permissionsBoundary).isEmpty
        else { return false }
        // Within an account, a boundary does not limit what a resource's policy gives to the caller itself.
        let willBeNamed = caller.principal.session == nil && allowSteps == [Advice(resourceStep)]
        return !explainer.isSameAccount || !willBeNamed && resourceMatch ?? .account < .everyone
    }

    private var identityStep: String {
        let document = Self.policy(statement(#""Resource":"\#(resource.text)""#, namesPerson: !caller.isInSharedRole))
        guard caller.isInSharedRole else { return "Give \(caller.displayName) this policy: \(document)" }
        let grantee = caller.person?.identity.email.map { "--email \($0.asShellWord)" } ?? "--group GROUP"
        return "Admit them to a role of their own (conclave sign-in grant --role ROLE \(grantee)), "
            + "and give that role this policy: \(document)"
    }

    private var resourceStep: String {
        let isSecret = resource.policyLabel == QueriedResource.secretPolicyLabel
        let target = isSecret || resource.key != nil ? #","Resource":"*""# : ""
        // As a principal, the ARN of a root stands for its whole account.
        let statement = statement(
            #""Principal":{"AWS":"\#(explainer.callerARN)"}\#(target)"#, namesARN: caller.principal.kind == .root)
        return isSecret && resource.policy == nil
            ? "Give the secret this policy: \(Self.policy(statement))"
            : "Put this statement into \(resource.policyLabel): \(statement)"
    }

    private var boundaryStep: String {
        "Put this statement into \(explainer.policyName(for: .permissionsBoundary)): "
            + statement(#""Resource":"\#(resource.text)""#, namesARN: true)
    }

    // MARK: Policy text

    /// Returns an Allow of the action. For a key, it covers only the secret or parameter in question.
    private func statement(_ members: String, namesPerson: Bool = true, namesARN: Bool = false) -> String {
        let item = explainer.encryptedItem
        let equalities = [
            namesARN ? #""aws:PrincipalArn":"\#(explainer.callerARN)""# : nil,
            namesPerson && caller.isPerson ? personCondition : nil,
            item?.viaService.map { #""kms:ViaService":"\#($0)""# },
        ].compactMap(\.self).joined(separator: ",")
        let conditions = [
            equalities.isEmpty ? nil : #""StringEquals":{\#(equalities)}"#,
            item.map { #""StringLike":{"\#($0.conditionKey)":"\#($0.arnPattern)"}"# },
        ].compactMap(\.self).joined(separator: ",")
        let condition = conditions.isEmpty ? "" : #","Condition":{\#(conditions)}"#
        return #"{"Effect":"Allow","Action":"\#(explainer.action.name)"\#(condition),\#(members)}"#
    }

    private static func policy(_ statement: String) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statement)]}"#
    }
}
