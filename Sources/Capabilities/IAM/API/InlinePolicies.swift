internal import API
internal import Identities

// Inline policy operations (iam-api.md 6.1), shared by users, groups and roles.

/// A request that names one inline policy of a user, group or role.
struct InlinePolicyRequest<Target: PolicyHolderTarget>: TargetedRequest {
    let name: String
    let policyName: String

    init(reading members: inout IAMMembers) {
        name = members.required(Target.memberName, Target.shape)
        policyName = members.required("PolicyName", IAMShapes.name)
    }
}

/// PutUserPolicy, PutGroupPolicy, PutRolePolicy.
enum PutInlinePolicy<Target: PolicyHolderTarget>: IAMChange {
    static var name: String { "Put\(Target.entityType)Policy" }

    struct Request: TargetedRequest {
        let name: String
        let policyName: String
        let document: String
        let expectedHash: String?

        init(reading members: inout IAMMembers) {
            document = members.required("PolicyDocument", IAMShapes.document)
            expectedHash = members.expectedPolicyHash()
            policyName = members.required("PolicyName", IAMShapes.newName)
            name = members.required(Target.memberName, Target.shape)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try PolicyHash.require(request.expectedHash) { () throws(IdentityFailure) in
            try? iam.inlinePolicy(request.policyName, on: Target.holder(request.name)).document
        }
        try iam.putInlinePolicy(request.policyName, request.document, on: Target.holder(request.name))
        return NoResult()
    }
}

/// GetUserPolicy, GetGroupPolicy, GetRolePolicy.
enum GetInlinePolicy<Target: PolicyHolderTarget>: IAMRead {
    static var name: String { "Get\(Target.entityType)Policy" }

    struct Output: XMLOutput {
        let holderName: String
        let name: String
        let document: String

        func write(to xml: inout XMLWriter) {
            xml.element(Target.memberName, holderName)
            xml.element("PolicyName", name)
            xml.element("PolicyDocument", document: document)
        }
    }

    static func answer(
        _ request: InlinePolicyRequest<Target>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> Output {
        let (holder, name, document) = try iam.inlinePolicy(request.policyName, on: Target.holder(request.name))
        return Output(holderName: holder, name: name, document: document)
    }
}

/// DeleteUserPolicy, DeleteGroupPolicy, DeleteRolePolicy.
enum DeleteInlinePolicy<Target: PolicyHolderTarget>: IAMChange {
    static var name: String { "Delete\(Target.entityType)Policy" }

    static func apply(
        _ request: InlinePolicyRequest<Target>, to iam: inout AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> NoResult {
        try iam.deleteInlinePolicy(request.policyName, on: Target.holder(request.name))
        return NoResult()
    }
}

/// ListUserPolicies, ListGroupPolicies, ListRolePolicies.
enum ListInlinePolicies<Target: PolicyHolderTarget>: IAMRead {
    static var name: String { "List\(Target.entityType)Policies" }

    struct Output: XMLOutput {
        let names: Page<String>

        func write(to xml: inout XMLWriter) {
            xml.list("PolicyNames", names.elements)
            xml.endOfPage(names.nextMarker)
        }
    }

    static func answer(_ request: TargetPageRequest<Target>, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> Output
    {
        Output(names: try iam.inlinePolicyNames(on: Target.holder(request.name), try request.page.pageRequest()))
    }
}
