internal import API
internal import Identities

// Inline policy operations (iam-api.md 6.1), shared by users, groups and roles.

/// A request that names one inline policy of a user, group or role.
struct InlinePolicyRequest<Subject: PolicyHolderSubject>: SubjectNaming {
    let name: String
    let policyName: String

    init(reading members: inout IAMMembers) {
        name = members.required(Subject.memberName, Subject.shape)
        policyName = members.required("PolicyName", IAMShapes.name)
    }
}

/// PutUserPolicy, PutGroupPolicy, PutRolePolicy.
enum PutInlinePolicy<Subject: PolicyHolderSubject>: IAMChange {
    static var name: String { "Put\(Subject.entityType)Policy" }

    struct Request: SubjectNaming {
        let name: String
        let policyName: String
        let document: String

        init(reading members: inout IAMMembers) {
            document = members.required("PolicyDocument", IAMShapes.document)
            policyName = members.required("PolicyName", IAMShapes.newName)
            name = members.required(Subject.memberName, Subject.shape)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.putInlinePolicy(request.policyName, request.document, on: Subject.holder(request.name))
        return NoResult()
    }
}

/// GetUserPolicy, GetGroupPolicy, GetRolePolicy.
enum GetInlinePolicy<Subject: PolicyHolderSubject>: IAMRead {
    static var name: String { "Get\(Subject.entityType)Policy" }

    struct Output: XMLOutput {
        let holder: String
        let name: String
        let document: String

        func write(to xml: inout XMLWriter) {
            xml.element(Subject.memberName, holder)
            xml.element("PolicyName", name)
            xml.element("PolicyDocument", document: document)
        }
    }

    static func answer(
        _ request: InlinePolicyRequest<Subject>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> Output {
        let (holder, name, document) = try iam.inlinePolicy(request.policyName, on: Subject.holder(request.name))
        return Output(holder: holder, name: name, document: document)
    }
}

/// DeleteUserPolicy, DeleteGroupPolicy, DeleteRolePolicy.
enum DeleteInlinePolicy<Subject: PolicyHolderSubject>: IAMChange {
    static var name: String { "Delete\(Subject.entityType)Policy" }

    static func apply(
        _ request: InlinePolicyRequest<Subject>, to iam: inout AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> NoResult {
        try iam.deleteInlinePolicy(request.policyName, on: Subject.holder(request.name))
        return NoResult()
    }
}

/// ListUserPolicies, ListGroupPolicies, ListRolePolicies.
enum ListInlinePolicies<Subject: PolicyHolderSubject>: IAMRead {
    static var name: String { "List\(Subject.entityType)Policies" }

    struct Output: XMLOutput {
        let names: Page<String>

        func write(to xml: inout XMLWriter) {
            xml.list("PolicyNames", names.elements)
            xml.endOfPage(names.marker)
        }
    }

    static func answer(_ request: SubjectPageRequest<Subject>, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> Output
    {
        Output(names: try iam.inlinePolicyNames(on: Subject.holder(request.name), try request.page.request()))
    }
}
