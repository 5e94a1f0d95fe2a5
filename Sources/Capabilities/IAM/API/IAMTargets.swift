internal import API
internal import Identities

/// The entity type that a family of operations targets. For example, PutUserPolicy, PutGroupPolicy and PutRolePolicy
/// differ only in this type.
protocol IAMTarget: SendableMetatype {
    /// The type's name as used in operation names, such as `User`.
    static var entityType: String { get }
    /// The request member that identifies the entity, such as `UserName`.
    static var memberName: String { get }
    static var shape: IAMText { get }
    static func resource(_ name: String, _ call: Call) -> Resource
}

/// An entity type that can hold policies: a user, group or role.
protocol PolicyHolderTarget: IAMTarget {
    static func holder(_ name: String) -> PolicyHolder
}

/// An entity type that can have a permissions boundary: a user or role.
protocol BoundaryTarget: IAMTarget {
    static func setBoundary(_ arn: String?, of name: String, in iam: inout AccountIdentities) throws(IdentityFailure)
}

protocol TaggableTarget: IAMTarget {
    static func taggableResource(_ name: String) -> TaggableResource
}

extension IAMTarget {
    static var memberName: String { "\(entityType)Name" }
    static var shape: IAMText { IAMShapes.name }
}

enum UserTarget: PolicyHolderTarget, BoundaryTarget, TaggableTarget {
    static let entityType = "User"
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("user", name, displayName: "user \(name)")
    }
    static func holder(_ name: String) -> PolicyHolder { .user(name) }
    static func taggableResource(_ name: String) -> TaggableResource { .user(name) }
    static func setBoundary(_ arn: String?, of name: String, in iam: inout AccountIdentities) throws(IdentityFailure) {
        try iam.setBoundary(arn, ofUser: name)
    }
}

enum GroupTarget: PolicyHolderTarget {
    static let entityType = "Group"
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("group", name, displayName: "group \(name)")
    }
    static func holder(_ name: String) -> PolicyHolder { .group(name) }
}

enum RoleTarget: PolicyHolderTarget, BoundaryTarget, TaggableTarget {
    static let entityType = "Role"
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("role", name, displayName: "role \(name)")
    }
    static func holder(_ name: String) -> PolicyHolder { .role(name) }
    static func taggableResource(_ name: String) -> TaggableResource { .role(name) }
    static func setBoundary(_ arn: String?, of name: String, in iam: inout AccountIdentities) throws(IdentityFailure) {
        try iam.setBoundary(arn, ofRole: name)
    }
}

enum InstanceProfileTarget: TaggableTarget {
    static let entityType = "InstanceProfile"
    static var shape: IAMText { IAMShapes.instanceProfileName }
    static func resource(_ name: String, _ call: Call) -> Resource {
        call.resource("instance-profile", name, displayName: "instance profile \(name)")
    }
    static func taggableResource(_ name: String) -> TaggableResource { .instanceProfile(name) }
}

/// A managed policy, which is identified by its ARN.
enum PolicyTarget: TaggableTarget {
    static let entityType = "Policy"
    static let memberName = "PolicyArn"
    static var shape: IAMText { IAMShapes.arn }
    static func resource(_ arn: String, _ call: Call) -> Resource { .identity(arn: arn, displayName: "policy \(arn)") }
    static func taggableResource(_ arn: String) -> TaggableResource { .policy(arn: arn) }
}

enum OpenIDProviderTarget: TaggableTarget {
    static let entityType = "OpenIDConnectProvider"
    static let memberName = "OpenIDConnectProviderArn"
    static var shape: IAMText { IAMShapes.arn }
    static func resource(_ arn: String, _ call: Call) -> Resource { .identity(arn: arn, displayName: arn) }
    static func taggableResource(_ arn: String) -> TaggableResource { .openIDProvider(arn: arn) }
}

// MARK: Requests that many operations share

/// A request that names the entity that the call targets.
protocol TargetedRequest: IAMRequest {
    associatedtype Target: IAMTarget
    /// The name or ARN.
    var name: String { get }
}

extension IAMOperation where Request: TargetedRequest {
    static func targetResource(of request: Request, _ call: Call) -> Resource {
        Request.Target.resource(request.name, call)
    }
}

/// A request that may name a user. Without a name, it targets the caller.
protocol UserTargetedRequest: IAMRequest {
    var userName: String? { get }
}

extension IAMOperation where Request: UserTargetedRequest {
    static func targetResource(of request: Request, _ call: Call) -> Resource { call.userResource(request.userName) }
}

struct OptionalUserRequest: UserTargetedRequest {
    let userName: String?

    init(reading members: inout IAMMembers) { userName = members.optional("UserName", IAMShapes.name) }
}

/// A request that only names an entity.
struct TargetOnlyRequest<Target: IAMTarget>: TargetedRequest {
    let name: String

    init(reading members: inout IAMMembers) { name = members.required(Target.memberName, Target.shape) }
}

/// The pagination members of a list request.
struct PageMembers: IAMRequest {
    private let marker: String?
    private let maxItems: Int?

    init(reading members: inout IAMMembers) {
        marker = members.optional("Marker", IAMShapes.marker)
        maxItems = members.optional("MaxItems", IAMShapes.maxItems)
    }

    func pageRequest() throws(IdentityFailure) -> PageRequest { try PageRequest(marker: marker, count: maxItems) }
}

/// A request for one page of a list that belongs to an entity.
struct TargetPageRequest<Target: IAMTarget>: TargetedRequest {
    let name: String
    let page: PageMembers

    init(reading members: inout IAMMembers) {
        name = members.required(Target.memberName, Target.shape)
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
