internal import API
internal import Identities
internal import Policies

// Attaching managed policies to users, groups and roles, and using them as permissions boundaries (iam-api.md 6.2 and
// 6.3).

struct AttachmentRequest<Subject: IAMSubject>: SubjectNaming {
    let name: String
    let arn: String

    init(reading members: inout IAMMembers) {
        arn = members.required("PolicyArn", IAMShapes.arn)
        name = members.required(Subject.memberName, Subject.shape)
    }

    func condition(_ key: ConditionKey) -> ContextValue? { key == .policyARN ? .text(arn) : nil }
}

/// AttachUserPolicy, AttachGroupPolicy, AttachRolePolicy.
enum AttachPolicy<Subject: PolicyHolderSubject>: IAMChange {
    static var name: String { "Attach\(Subject.entityType)Policy" }

    static func apply(_ request: AttachmentRequest<Subject>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.attachPolicy(request.arn, to: Subject.holder(request.name))
        return NoResult()
    }
}

/// DetachUserPolicy, DetachGroupPolicy, DetachRolePolicy.
enum DetachPolicy<Subject: PolicyHolderSubject>: IAMChange {
    static var name: String { "Detach\(Subject.entityType)Policy" }

    static func apply(_ request: AttachmentRequest<Subject>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.detachPolicy(request.arn, from: Subject.holder(request.name))
        return NoResult()
    }
}

/// ListAttachedUserPolicies, ListAttachedGroupPolicies, ListAttachedRolePolicies.
enum ListAttachedPolicies<Subject: PolicyHolderSubject>: IAMRead {
    static var name: String { "ListAttached\(Subject.entityType)Policies" }

    struct Request: SubjectNaming {
        let name: String
        let path: PathPageRequest

        init(reading members: inout IAMMembers) {
            path = PathPageRequest(reading: &members)
            name = members.required(Subject.memberName, Subject.shape)
        }
    }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<AttachedPolicy>
    {
        let page = try iam.attachedPolicies(
            of: Subject.holder(request.name), try request.path.page.request(),
            pathPrefix: request.path.pathPrefix ?? "/")
        return PageOutput("AttachedPolicies", page) { $1.attached($0) }
    }
}

// MARK: Boundaries

/// PutUserPermissionsBoundary, PutRolePermissionsBoundary.
enum PutPermissionsBoundary<Subject: BoundedSubject>: IAMChange {
    static var name: String { "Put\(Subject.entityType)PermissionsBoundary" }

    struct Request: SubjectNaming {
        let name: String
        let arn: String

        init(reading members: inout IAMMembers) {
            arn = members.required("PermissionsBoundary", IAMShapes.arn)
            name = members.required(Subject.memberName, Subject.shape)
        }

        func condition(_ key: ConditionKey) -> ContextValue? { key == .permissionsBoundary ? .text(arn) : nil }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try Subject.setBoundary(request.arn, of: request.name, in: &iam)
        return NoResult()
    }
}

/// DeleteUserPermissionsBoundary, DeleteRolePermissionsBoundary.
enum DeletePermissionsBoundary<Subject: BoundedSubject>: IAMChange {
    static var name: String { "Delete\(Subject.entityType)PermissionsBoundary" }

    static func apply(_ request: SubjectRequest<Subject>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try Subject.setBoundary(nil, of: request.name, in: &iam)
        return NoResult()
    }
}
