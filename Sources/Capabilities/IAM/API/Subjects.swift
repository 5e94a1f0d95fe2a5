internal import API
internal import Identities

/// The entity type of a family of operations. For example, PutUserPolicy, PutGroupPolicy and PutRolePolicy differ only
/// in this type.
protocol IAMSubject: SendableMetatype {
    /// The type's name as used in operation names, such as `User`.
    static var entityType: String { get }
    /// The request member that identifies the entity, such as `UserName`.
    static var memberName: String { get }
    static var shape: IAMText { get }
    static func resource(_ name: String, _ call: Call) -> Resource
}

/// An entity type that can hold policies: a user, group or role.
protocol PolicyHolderSubject: IAMSubject {
    static func holder(_ name: String) -> PolicyHolder
}

/// An entity type that can have a permissions boundary: a user or role.
protocol BoundedSubject: IAMSubject {
    static func setBoundary(_ arn: String?, of name: String, in iam: inout AccountIdentities) throws(IdentityFailure)
}

protocol TaggedSubject: IAMSubject {
    static func taggableResource(_ name: String) -> TaggableResource
}

extension IAMSubject {
    static var memberName: String { "\(entityType)Name" }
    static var shape: IAMText { IAMShapes.name }
}

enum UserSubject: PolicyHolderSubject, BoundedSubject, TaggedSubject {
    static let entityType = "User"
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("user", name, shown: "user \(name)")
    }
    static func holder(_ name: String) -> PolicyHolder { .user(name) }
    static func taggableResource(_ name: String) -> TaggableResource { .user(name) }
    static func setBoundary(_ arn: String?, of name: String, in iam: inout AccountIdentities) throws(IdentityFailure) {
        try iam.setBoundary(arn, ofUser: name)
    }
}

enum GroupSubject: PolicyHolderSubject {
    static let entityType = "Group"
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("group", name, shown: "group \(name)")
    }
    static func holder(_ name: String) -> PolicyHolder { .group(name) }
}

enum RoleSubject: PolicyHolderSubject, BoundedSubject, TaggedSubject {
    static let entityType = "Role"
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("role", name, shown: "role \(name)")
    }
    static func holder(_ name: String) -> PolicyHolder { .role(name) }
    static func taggableResource(_ name: String) -> TaggableResource { .role(name) }
    static func setBoundary(_ arn: String?, of name: String, in iam: inout AccountIdentities) throws(IdentityFailure) {
        try iam.setBoundary(arn, ofRole: name)
    }
}

enum InstanceProfileSubject: TaggedSubject {
    static let entityType = "InstanceProfile"
    static var shape: IAMText { IAMShapes.instanceProfileName }
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("instance-profile", name, shown: "instance profile \(name)")
    }
    static func taggableResource(_ name: String) -> TaggableResource { .instanceProfile(name) }
}

/// A managed policy, which is identified by its ARN.
enum PolicySubject: TaggedSubject {
    static let entityType = "Policy"
    static let memberName = "PolicyArn"
    static var shape: IAMText { IAMShapes.arn }
    static func resource(_ arn: String, _ call: Call) -> Resource { .identity(arn: arn, shown: "policy \(arn)") }
    static func taggableResource(_ arn: String) -> TaggableResource { .policy(arn: arn) }
}

enum OpenIDProviderSubject: TaggedSubject {
    static let entityType = "OpenIDConnectProvider"
    static let memberName = "OpenIDConnectProviderArn"
    static var shape: IAMText { IAMShapes.arn }
    static func resource(_ arn: String, _ call: Call) -> Resource { .identity(arn: arn, shown: arn) }
    static func taggableResource(_ arn: String) -> TaggableResource { .openIDProvider(arn: arn) }
}

// MARK: Requests that many operations share

/// A request that names the entity that the call targets.
protocol SubjectNaming: IAMRequest {
    associatedtype Subject: IAMSubject
    /// The name or ARN.
    var name: String { get }
}

extension IAMOperation where Request: SubjectNaming {
    static func subject(of request: Request, _ call: Call) -> Resource { Request.Subject.resource(request.name, call) }
}

/// A request that may name a user. Without a name, it targets the caller.
protocol UserNaming: IAMRequest {
    var userName: String? { get }
}

extension IAMOperation where Request: UserNaming {
    static func subject(of request: Request, _ call: Call) -> Resource { call.userResource(request.userName) }
}

struct OptionalUserRequest: UserNaming {
    let userName: String?

    init(reading members: inout IAMMembers) { userName = members.optional("UserName", IAMShapes.name) }
}

/// A request that only names an entity.
struct SubjectRequest<Subject: IAMSubject>: SubjectNaming {
    let name: String

    init(reading members: inout IAMMembers) { name = members.required(Subject.memberName, Subject.shape) }
}

/// The pagination members of a list request.
struct PageMembers: IAMRequest {
    private let marker: String?
    private let maxItems: Int?

    init(reading members: inout IAMMembers) {
        marker = members.optional("Marker", IAMShapes.marker)
        maxItems = members.optional("MaxItems", IAMShapes.maxItems)
    }

    func request() throws(IdentityFailure) -> PageRequest { try PageRequest(marker: marker, count: maxItems) }
}

/// A request for one page of a list that belongs to an entity.
struct SubjectPageRequest<Subject: IAMSubject>: SubjectNaming {
    let name: String
    let page: PageMembers

    init(reading members: inout IAMMembers) {
        name = members.required(Subject.memberName, Subject.shape)
        page = PageMembers(reading: &members)
    }
}

/// A request for one page of the entities under a path.
struct PathPageRequest: IAMRequest {
    let pathPrefix: String?
    let page: PageMembers

    init(reading members: inout IAMMembers) {
        pathPrefix = members.optional("PathPrefix", IAMShapes.pathPrefix)
        page = PageMembers(reading: &members)
    }
}
