internal import API
internal import Identities
internal import Policies

// Attaching managed policies to users, groups and roles, and using them as permissions boundaries (iam-api.md 6.2 and
// 6.3).

struct AttachmentRequest<Target: IAMTarget>: TargetedRequest {
    let name: String
    let arn: String

    init(reading members: inout IAMMembers) {
        arn = members.required("PolicyArn", IAMShapes.arn)
        name = members.required(Target.memberName, Target.shape)
    }

    func condition(_ key: ConditionKey) -> ContextValue? { key == .policyARN ? .text(arn) : nil }
}

/// AttachUserPolicy, AttachGroupPolicy, AttachRolePolicy.
enum AttachPolicy<Target: PolicyHolderTarget>: IAMChange {
    static var name: String { "Attach\(Target.entityType)Policy" }

    static func apply(_ request: AttachmentRequest<Target>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.attachPolicy(request.arn, to: Target.holder(request.name))
        return NoResult()
    }
}

/// DetachUserPolicy, DetachGroupPolicy, DetachRolePolicy.
enum DetachPolicy<Target: PolicyHolderTarget>: IAMChange {
    static var name: String { "Detach\(Target.entityType)Policy" }

    static func apply(_ request: AttachmentRequest<Target>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.detachPolicy(request.arn, from: Target.holder(request.name))
        return NoResult()
    }
}

/// ListAttachedUserPolicies, ListAttachedGroupPolicies, ListAttachedRolePolicies.
enum ListAttachedPolicies<Target: PolicyHolderTarget>: IAMRead {
    static var name: String { "ListAttached\(Target.entityType)Policies" }

    struct Request: TargetedRequest {
        let name: String
        let pathPage: PathPageRequest

        init(reading members: inout IAMMembers) {
            pathPage = PathPageRequest(reading: &members)
            name = members.required(Target.memberName, Target.shape)
        }
    }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<AttachedPolicy>
    {
        let page = try iam.attachedPolicies(
            of: Target.holder(request.name), try request.pathPage.page.pageRequest(),
            pathPrefix: request.pathPage.pathPrefix ?? "/")
        return PageOutput("AttachedPolicies", page) { $1.attachedPolicy($0) }
    }
}

// MARK: Boundaries

/// PutUserPermissionsBoundary, PutRolePermissionsBoundary.
enum PutPermissionsBoundary<Target: BoundaryTarget>: IAMChange {
    static var name: String { "Put\(Target.entityType)PermissionsBoundary" }

    struct Request: TargetedRequest {
        let name: String
        let arn: String

        init(reading members: inout IAMMembers) {
            arn = members.required("PermissionsBoundary", IAMShapes.arn)
            name = members.required(Target.memberName, Target.shape)
        }

        func condition(_ key: ConditionKey) -> ContextValue? { key == .permissionsBoundary ? .text(arn) : nil }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try Target.setBoundary(request.arn, of: request.name, in: &iam)
        return NoResult()
    }
}

/// DeleteUserPermissionsBoundary, DeleteRolePermissionsBoundary.
enum DeletePermissionsBoundary<Target: BoundaryTarget>: IAMChange {
    static var name: String { "Delete\(Target.entityType)PermissionsBoundary" }

    static func apply(_ request: TargetOnlyRequest<Target>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try Target.setBoundary(nil, of: request.name, in: &iam)
        return NoResult()
    }
}
