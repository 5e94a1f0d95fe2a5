internal import API
internal import Identities

// Groups (iam-api.md 5.3).

enum CreateGroup: IAMChange {
    static let name = "CreateGroup"

    struct Request: IAMRequest {
        let name: String
        let path: String

        init(reading members: inout IAMMembers) {
            name = members.required("GroupName", IAMShapes.newName)
            path = members.optional("Path", IAMShapes.path) ?? "/"
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        call.resource("group", request.name, path: request.path)
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let group = try iam.createGroup(request.name, path: request.path, id: call.newID(.group), at: call.epochSeconds)
        return ElementOutput("Group") { $0.identity(group, "Group") }
    }
}

enum GetGroup: IAMRead {
    static let name = "GetGroup"

    struct Output: XMLOutput {
        let group: Identity
        let users: Page<User>

        func write(to xml: inout XMLWriter) {
            xml.list("Users", users.elements) { $1.user($0, includesDetails: false) }
            xml.endOfPage(users.nextMarker)
            xml.element("Group") { $0.identity(group, "Group") }
        }
    }

    static func answer(
        _ request: TargetPageRequest<GroupTarget>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> Output {
        let (group, users) = try iam.group(request.name, try request.page.pageRequest())
        return Output(group: group, users: users)
    }
}

enum UpdateGroup: IAMChange {
    static let name = "UpdateGroup"

    struct Request: TargetedRequest {
        typealias Target = GroupTarget
        let name: String
        let newName: String?
        let newPath: String?

        init(reading members: inout IAMMembers) {
            name = members.required("GroupName", IAMShapes.name)
            newName = members.optional("NewGroupName", IAMShapes.newName)
            newPath = members.optional("NewPath", IAMShapes.path)
        }

        /// AWS requires the permission on both the old and the new ARN.
        func additionalPermissions(_ call: Call) -> [RequiredPermission] {
            [
                RequiredPermission(
                    "iam:UpdateGroup", on: .renamed(arn: call.iamARN("group/\(name)"), name: newName, path: newPath))
            ]
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.updateGroup(request.name, newName: request.newName, newPath: request.newPath)
        return NoResult()
    }
}

enum DeleteGroup: IAMChange {
    static let name = "DeleteGroup"

    static func apply(_ request: TargetOnlyRequest<GroupTarget>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.deleteGroup(request.name)
        return NoResult()
    }
}

enum ListGroups: IAMRead {
    static let name = "ListGroups"

    static func targetResource(of request: PathPageRequest, _ call: Call) -> Resource {
        call.listResource("group", path: request.pathPrefix)
    }

    static func answer(_ request: PathPageRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<Identity>
    {
        PageOutput("Groups", iam.groups(try request.page.pageRequest(), pathPrefix: request.pathPrefix ?? "/")) {
            $1.identity($0, "Group")
        }
    }
}

enum ListGroupsForUser: IAMRead {
    static let name = "ListGroupsForUser"

    static func answer(
        _ request: TargetPageRequest<UserTarget>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> PageOutput<Identity> {
        PageOutput("Groups", try iam.groups(ofUser: request.name, try request.page.pageRequest())) {
            $1.identity($0, "Group")
        }
    }
}

// MARK: Members

struct MembershipRequest: TargetedRequest {
    typealias Target = GroupTarget
    /// The group's name.
    let name: String
    let userName: String

    init(reading members: inout IAMMembers) {
        name = members.required("GroupName", IAMShapes.name)
        userName = members.required("UserName", IAMShapes.name)
    }
}

enum AddUserToGroup: IAMChange {
    static let name = "AddUserToGroup"

    static func apply(_ request: MembershipRequest, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.addUser(request.userName, toGroup: request.name)
        return NoResult()
    }
}

enum RemoveUserFromGroup: IAMChange {
    static let name = "RemoveUserFromGroup"

    static func apply(_ request: MembershipRequest, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.removeUser(request.userName, fromGroup: request.name)
        return NoResult()
    }
}
