internal import Audit
internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Exposure
internal import Identities
internal import JSON

/// A recorded call that changed, or may have changed, who can read a folder.
struct AccessChange: Encodable {
    let time: String
    /// Nil for an operator's command that names no account.
    let account: String?
    let by: String
    /// The name of the audit record.
    let action: String
    /// Whose access changed, such as `team payments`; nil if the record does not say.
    var principal: String?
    var right: String?
    /// Nil if the record does not say which names the change concerns, and for `admin`.
    var pattern: String?
    var policyName: String?
    /// The terms of a grant, or whatever else tells the change apart.
    var details: [String] = []
}

/// Collects the changes of access to some secrets and parameters from audit records. It leaves a change out only if the
/// records show that it concerns other names.
struct AccessChanges {
    private static let holderKinds = ["Role", "User", "Group"]
    /// The calls that write and delete inline policies are among the first 16, so that one search returns them in order.
    static let actions =
        ["PutAccessGrant", "DeleteAccessGrant", "ApplyAccessGrant", "AccessGrantExpired", "RemovePersonalGrants"]
        + holderKinds.flatMap { kind in ["Put", "Delete", "Attach", "Detach"].map { "\($0)\(kind)Policy" } }
        + ["CreatePolicy", "CreatePolicyVersion", "SetDefaultPolicyVersion", "AddUserToGroup", "RemoveUserFromGroup"]
        + ["UpdateAssumeRolePolicy", "PutResourcePolicy", "DeleteResourcePolicy", "UndoChange", "ReplaceAccount"]

    private let selections: [ValueSelection]
    private let accounts: Set<String>
    /// `isOfGrant` is true if this or an earlier record gave the holder the change's inline policy as a grant.
    private var changes: [(change: AccessChange, isOfGrant: Bool)] = []
    /// The grants to roles, users and groups, by the name of their policy. The record of a removal has only that name.
    private var policyGrants: [String: SecretGrant] = [:]
    /// The account, holder and name of each inline policy that was given as a grant so far. Any other policy with a
    /// grant's name may have had any content.
    private var givenPolicies: Set<[String?]> = []
    /// The names under which somebody wrote a policy that is not exactly a grant. Such a name proves nothing.
    private var handWrittenPolicies: Set<String> = []
    /// The managed policies that were created as a grant. An older one may have a grant's name and any content.
    private var createdPolicies: Set<String> = []
    private var functionRoles: FunctionRoles

    /// - Parameter readers: The principals that can read the selected names now.
    init(to selections: [ValueSelection], in accounts: Set<String>, readers: [String] = []) {
        functionRoles = FunctionRoles(selections: selections, readers: readers)
        self.selections = selections
        self.accounts = accounts
    }

    /// Oldest first.
    var all: [AccessChange] {
        changes.compactMap { change, isOfGrant in
            guard !functionRoles.concernsOnlyOtherNames(change) else { return nil }
            let isAttachment = ["Attach", "Detach"].contains(where: change.action.hasPrefix)
            guard let name = change.policyName, let grant = policyGrants[name], !handWrittenPolicies.contains(name),
                isAttachment ? createdPolicies.contains(name) : isOfGrant,
                change.details.isEmpty || change.details == ["removed"]
            else {
                return change
            }
            var change = change
            change.right = grant.access.rawValue
            change.pattern = grant.pattern.text
            return concerns(right: change.right, pattern: change.pattern) ? change : nil
        }.sorted { $0.time < $1.time }
    }

    mutating func add(_ record: FoundRecord) {
        let event = record.event
        let account = event?["userIdentity"]?["accountId"]?.text
        let parameters = event?["requestParameters"] ?? .null
        let details = event?["additionalEventData"] ?? .null
        var change = AccessChange(time: record.time, account: account, by: record.who, action: record.action)
        // A secret's policy can be changed from another account.
        let isOwn = record.service == "secretsmanager" || account.map(accounts.contains) ?? true
        guard isOwn, details["changed"]?.text != "false" else { return }
        let isRelevant: Bool
        switch record.action {
        case "DeleteAccessGrant" where parameters["offboardedPerson"] != nil: isRelevant = false
        case "PutAccessGrant", "DeleteAccessGrant", "AccessGrantExpired":
            isRelevant = describeGrant(parameters, replacing: details["replaces"]?.text, in: &change)
        case "ApplyAccessGrant": isRelevant = describeAppliedGrant(parameters, in: &change)
        case _ where details["operation"]?.text == "EditPolicyGrant":
            if record.outcome != AuditOutcome.ok.rawValue { change.details.append("the call may have failed") }
            return addPolicyGrantEdit(parameters, as: change)
        case "RemovePersonalGrants":
            change.principal = details["person"]?.text.map { "person \($0)" }
            isRelevant = true
        case "PutResourcePolicy", "DeleteResourcePolicy", "UndoChange":
            let arns = record.resources.filter { ValueSelection.name(of: $0) != nil }
            let arn = arns.first { arn in selections.contains { $0.matches(arn: arn) } }
            change.pattern = arn.flatMap(ValueSelection.name)
            isRelevant = arn != nil || arns.isEmpty
        default:
            describePolicyChange(parameters, in: &change)
            // A new policy gives nothing until it is attached.
            isRelevant = record.action != "CreatePolicy"
        }
        if record.outcome != AuditOutcome.ok.rawValue { change.details.append("the call may have failed") }
        if isRelevant { append(change, parameters) }
    }

    private mutating func append(_ change: AccessChange, _ parameters: JSONValue = .null) {
        functionRoles.add(change, parameters)
        changes.append((change, givenPolicies.contains([change.account, change.principal, change.policyName])))
    }

    private mutating func remember(_ grant: SecretGrant, givenBy change: AccessChange) {
        policyGrants[grant.policyName] = grant
        givenPolicies.insert([change.account, change.principal, grant.policyName])
    }

    private func concerns(right: String?, pattern: String?) -> Bool {
        guard right != SecretGrant.Access.audit.rawValue else { return false }
        guard right != SecretGrant.Access.admin.rawValue, let pattern = pattern.flatMap({ try? SecretPattern($0) })
        else { return true }
        return selections.contains { pattern.matches($0.namePattern) }
    }

    /// - Parameter old: The ``Identities/AccessGrant/label`` of the grant that this one has replaced.
    /// - Returns: Whether either grant concerns the selected names.
    private func describeGrant(_ parameters: JSONValue, replacing old: String?, in change: inout AccessChange) -> Bool {
        change.principal =
            ["team", "person"].compactMap { kind in parameters[kind]?.text.map { "\(kind) \($0)" } }.first
        change.right = parameters["right"]?.text
        change.pattern = parameters["pattern"]?.text
        if let seconds = parameters["durationSeconds"]?.integer(in: 1...Int.max) {
            change.details.append("for \(DurationText.text(Int64(seconds)))")
        }
        if ["approvers", "approverTeams", "approverPeople"].contains(where: { parameters[$0] != nil }) {
            change.details.append("on request")
        }
        guard let old else { return concerns(right: change.right, pattern: change.pattern) }
        change.details.append("replaces \(old)")
        let replaced = LabelledGrant(old)
        return concerns(right: change.right, pattern: change.pattern)
            || concerns(right: replaced?.right, pattern: replaced?.pattern)
    }

    /// - Returns: Whether the grant concerns the selected names, and more than its file has changed.
    private mutating func describeAppliedGrant(_ parameters: JSONValue, in change: inout AccessChange) -> Bool {
        let old = parameters["old"]?["item"]
        let new = parameters["new"]?["item"]
        guard let grant = new ?? old else { return parameters["revocation_id"] == nil }
        func text(_ grant: JSONValue?) -> String? {
            grant.map { grant in
                JSONWriter.text { json in
                    json.name("grant")
                    grant.write(to: &json)
                }
            }
        }
        change.principal = "\(grant["kind"]?.text ?? "") \(grant["name"]?.text ?? "")"
        change.right = grant["right"]?.text
        change.pattern = change.right == SecretGrant.Access.admin.rawValue ? nil : grant["pattern"]?.text
        if let given = Self.policyGrant(in: grant) { remember(given, givenBy: change) }
        change.details = [new == nil ? "removed" : old == nil ? "added" : "changed"]
        if new?["approval"] != nil { change.details.append("on request") }
        return text(old) != text(new) && concerns(right: change.right, pattern: change.pattern)
    }

    /// One call may remove a grant and give another.
    private mutating func addPolicyGrantEdit(_ parameters: JSONValue, as call: AccessChange) {
        var change = call
        describePolicyChange(parameters, in: &change)
        if let name = parameters["removePolicyName"]?.text {
            var removal = change
            removal.policyName = name
            removal.details.insert("removed", at: 0)
            append(removal)
        }
        guard let grant = Self.policyGrant(in: parameters) else { return }
        remember(grant, givenBy: change)
        change.right = grant.access.rawValue
        change.pattern = grant.pattern.text
        change.policyName = grant.policyName
        change.details.insert("added", at: 0)
        if concerns(right: change.right, pattern: change.pattern) { append(change) }
    }

    /// Returns the grant that has the `right` and `pattern` of `members`.
    private static func policyGrant(in members: JSONValue) -> SecretGrant? {
        guard let right = members["right"]?.text.flatMap(SecretGrant.Access.init),
            let pattern = try? SecretPattern(members["pattern"]?.text ?? "")
        else { return nil }
        return SecretGrant(access: right, pattern: pattern, partition: "", account: "")
    }

    private mutating func describePolicyChange(_ parameters: JSONValue, in change: inout AccessChange) {
        let holders = Self.holderKinds.map { $0.lowercased() }.compactMap { kind in
            parameters["\(kind)Name"]?.text.map { "\(kind) \($0)" }
        }
        change.principal = holders.first
        change.details = Array(holders.dropFirst())
        let arn = parameters["policyArn"]?.text.flatMap { ARN($0) }
        change.policyName = parameters["policyName"]?.text ?? arn?.resourcePath.last
        guard let name = change.policyName, !["Attach", "Detach", "Delete"].contains(where: change.action.hasPrefix)
        else { return }
        if let grant = parameters["policyDocument"]?.text.flatMap({ SecretGrant(policyName: name, document: $0) }) {
            remember(grant, givenBy: change)
            if change.action == "CreatePolicy" { createdPolicies.insert(name) }
        } else {
            handWrittenPolicies.insert(name)
            change.details.append(
                FunctionRoles.isFunctionPolicy(parameters) ? "for a rotation function" : "a hand-written policy")
        }
    }
}
