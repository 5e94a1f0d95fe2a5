internal import API
internal import Access
internal import AuditRecords
internal import IAM
internal import Identities
internal import JSON
internal import Policies
internal import State

extension Service {
    /// The part of the service `conclave` that manages grants to roles, users and groups.
    static let policyGrants = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [EditPolicyGrant.self],
        writeMode: .serialized, answersWritesEarly: true,
        recordedParameters: RecordedParameters(
            "RoleName UserName GroupName Right Pattern RemovePolicyName AcceptBypass"),
        secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// Gives, removes or replaces a grant to a role, user or group in one write, for `conclave access` and the console.
///
/// It has no action of its own: the caller needs the permissions of the equivalent calls to IAM, and the audit
/// record names such a call, so that alerts on IAM's changes see it.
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
        let acceptsBypass: Bool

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
            acceptsBypass = members.flag("AcceptBypass")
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
        var bypasses: [String] = []
        var warnings: [String] = []

        func write(to json: inout JSONWriter) {
            json.member("Changed", changed)
            if !bypasses.isEmpty { json.array("Bypasses", bypasses) { $0.string($1) } }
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
        record(input, on: holder, as: action, call)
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
        let managedAction = GrantPermission.action(added == nil ? "Detach" : "Attach", on: holder)
        if let permission = editor.permissions.first(where: { $0.action == managedAction }) {
            record(input, on: holder, as: managedAction, policyARN: permission.policyARN, call)
        }
        try call.require(editor.permissions)

        if !changed { call.state.audit?.add { $0.add(.detail, "changed=false") } }
        var output = Output(changed: changed)
        if changed, added != nil, case .role = holder {
            output.bypasses = try call.checkApprovals(
                from: identities, to: editor.identities, acceptsBypass: input.acceptsBypass)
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

    /// Makes the call's record that of IAM's `action`, with IAM's parameters and the input's. Call it before the change
    /// is proposed, so that the pending record is the same.
    private static func record(
        _ input: Input, on holder: PolicyHolder, as action: String, policyARN: String? = nil, _ call: Call
    ) {
        var added: SecretGrant?
        if let right = input.right, let text = input.pattern, let pattern = try? SecretPattern(text) {
            added = SecretGrant(
                access: right, pattern: pattern, partition: call.services.scope.partition, account: "\(call.account)")
        }
        let parameters = JSONWriter.text { json in
            switch holder {
            case .role(let name): json.member("roleName", name)
            case .user(let name): json.member("userName", name)
            case .group(let name): json.member("groupName", name)
            }
            if let policyARN {
                json.member("policyArn", policyARN)
            } else {
                json.member("policyName", ifPresent: input.right == nil ? input.removedPolicyName : added?.policyName)
                json.member("policyDocument", ifPresent: added?.storedDocument)
            }
            json.member("right", ifPresent: input.right?.rawValue)
            json.member("pattern", ifPresent: input.pattern)
            json.member("removePolicyName", ifPresent: input.removedPolicyName)
        }
        let detail = "operation=\(name)"
        call.state.audit?.add { fields in
            let rest = fields.without(.service).without(.action).without(.kind).without(.parameters)
            fields = AuditFields(.write, operation: String(action.dropFirst("iam:".count)), of: "iam")
            fields.add(rest)
            fields.add(.parameters, parameters)
            if !fields.values(.detail).contains(detail) { fields.add(.detail, detail) }
        }
    }

    private static func identity(_ resource: String, _ call: Call) -> Resource {
        let arn = "arn:\(call.services.scope.partition):iam::\(call.account):\(resource)"
        return .identity(arn: arn, displayName: arn)
    }
}
