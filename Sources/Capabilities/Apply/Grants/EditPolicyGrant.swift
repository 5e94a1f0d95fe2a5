internal import API
internal import Access
internal import Explain
internal import IAM
internal import Identities
internal import JSON
internal import Policies
internal import State

/// Gives, removes or replaces a grant to a role, user or group in one write, for `conclave access` and the console.
///
/// It has no action of its own: the caller needs the permissions of the equivalent calls to IAM.
enum EditPolicyGrant: Operation {
    static let name = "EditPolicyGrant"
    static let cost = CostClass.light
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let holders: [PolicyHolder]
        let right: SecretGrant.Access?
        let pattern: String?
        let removedPolicyName: String?
        let overwritesEdited: Bool

        init(reading members: inout Members) {
            let name = StringShape(1...128)
            holders = [
                members.optional("RoleName", name).map(PolicyHolder.role),
                members.optional("UserName", name).map(PolicyHolder.user),
                members.optional("GroupName", name).map(PolicyHolder.group),
            ].compactMap { $0 }
            right = members.optional("Right", StringShape(oneOf: ["read", "write"])).flatMap(SecretGrant.Access.init)
            pattern = members.optional("Pattern", StringShape(1...1_024))
            removedPolicyName = members.optional("RemovePolicyName", name)
            overwritesEdited = members.flag("OverwriteEdited")
        }

        func holder() throws(APIError) -> PolicyHolder {
            guard holders.count == 1, (right == nil) == (pattern == nil), right != nil || removedPolicyName != nil
            else {
                throw APIError(
                    .validation,
                    "Give one of RoleName, UserName and GroupName, and Right with Pattern, RemovePolicyName, or both.")
            }
            return holders[0]
        }
    }

    struct Output: OutputStructure {
        let changed: Bool
        var warnings: [String] = []

        func write(to json: inout JSONWriter) {
            json.member("Changed", changed)
            json.array("Warnings", warnings) { $0.string($1) }
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard !call.principal.isBarredFromIAM else { throw .barredFromIAM }
        let holder = try input.holder()
        return identity("\(holder.kindName)/\(holder.name)", call)
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let holder = try input.holder()
        // This permission comes first, since even a refusal reveals which grants exist.
        let action = GrantPermission.action(input.right == nil ? "Delete" : "Put", on: holder)
        return try call.services.authorizer.write(action, call) { call throws(APIError) in
            try call.changeIdentities { identities -> Result<Output, APIError> in
                do { return .success(try edit(&identities, holder, input, call)) } catch {
                    return .failure(GrantEditor.apiError(for: error))
                }
            }.map { result throws(APIError) in try result.get() }
        }
    }

    /// Leaves `identities` unchanged if it throws.
    private static func edit(
        _ identities: inout AccountIdentities, _ holder: PolicyHolder, _ input: Input, _ call: Call
    )
        throws -> Output
    {
        func isAllowed(_ action: String, on resource: Resource) throws -> Bool {
            try call.services.authorizer.check(resource, call).isAllowed(Action(action))
        }
        var editor = GrantEditor(identities: identities, signIn: nil, now: call.epochSeconds)
        var added: SecretGrant?
        if let right = input.right, let pattern = input.pattern {
            added = try editor.policy(right, pattern, for: holder)
        }
        let removed = try identities.policyDocuments(of: holder).first {
            $0.source.policyName == input.removedPolicyName
        }
        var changed = false
        if let name = input.removedPolicyName {
            let mayDelete = try isAllowed("iam:DeletePolicy", on: identity("policy/\(name)", call))
            changed = try editor.replacePolicy(named: name, with: added, on: holder, deletesUnusedPolicy: mayDelete)
        } else if let added {
            changed = try editor.give(added, to: holder, overwritesEdited: input.overwritesEdited)
        }
        try call.require(editor.permissions)

        var output = Output(changed: changed)
        if added != nil, case .role(let name) = holder, name.lowercased() == AccessGrant.roleName {
            output.warnings.append("Grant to a team or a person instead: \(AccessGrant.sharedRoleWarning)")
        }
        if let removed, let grant = identities.parseGrant(removed.source.policyName, removed.document),
            try isAllowed(GrantPermission.action("Get", on: holder), on: call.resource)
        {
            output.warnings += editor.identities.policiesAllowingReads(of: grant, by: holder)
                .filter { $0.source.policyName != added?.policyName }
                .map {
                    "Reading \(grant.pattern.text), or a part of it, may still be allowed by \($0.source.policyLabel)."
                }
        }
        identities = editor.identities
        return output
    }

    private static func identity(_ resource: String, _ call: Call) -> Resource {
        let arn = "arn:\(call.services.scope.partition):iam::\(call.account):\(resource)"
        return .identity(arn: arn, displayName: arn)
    }
}
