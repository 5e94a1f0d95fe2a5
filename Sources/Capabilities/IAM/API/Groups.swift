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

    static func subject(of request: Request, _ call: Call) -> Resource {
        call.resource("group", request.name, path: request.path)
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let group = try iam.createGroup(request.name, path: request.path, id: call.newID(.group), at: call.second)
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
            xml.endOfPage(users.marker)
            xml.element("Group") { $0.identity(group, "Group") }
        }
    }

    static func answer(
        _ request: SubjectPageRequest<GroupSubject>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> Output {
        let (group, users) = try iam.group(request.name, try request.page.request())
        return Output(group: group, users: users)
    }
}

enum UpdateGroup: IAMChange {
    static let name = "UpdateGroup"

    struct Request: SubjectNaming {
        typealias Subject = GroupSubject
        let name: String
        let newName: String?
        let newPath: String?

        init(reading members: inout IAMMembers) {
            name = members.required("GroupName", IAMShapes.name)
            newName = members.optional("NewGroupName", IAMShapes.newName)
            newPath = members.optional("NewPath", IAMShapes.path)
        }

        /// AWS requires the permission on both the old and the new ARN.
        func additionalRights(_ call: Call) -> [RequiredPermission] {
            [
                RequiredPermission(
                    "iam:UpdateGroup", on: .renamed(arn: call.arn("group/\(name)"), name: newName, path: newPath))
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

    static func apply(_ request: SubjectRequest<GroupSubject>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.deleteGroup(request.name)
        return NoResult()
    }
}

enum ListGroups: IAMRead {
    static let name = "ListGroups"

    static func subject(of request: PathPageRequest, _ call: Call) -> Resource {
        call.resources("group", path: request.pathPrefix)
    }

    static func answer(_ request: PathPageRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<Identity>
    {
        PageOutput("Groups", iam.groups(try request.page.request(), pathPrefix: request.pathPrefix ?? "/")) {
            $1.identity($0, "Group")
        }
    }
}

enum ListGroupsForUser: IAMRead {
    static let name = "ListGroupsForUser"

    static func answer(
        _ request: SubjectPageRequest<UserSubject>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> PageOutput<Identity> {
        PageOutput("Groups", try iam.groups(ofUser: request.name, try request.page.request())) {
            $1.identity($0, "Group")
        }
    }
}

// MARK: Members

struct MembershipRequest: SubjectNaming {
    typealias Subject = GroupSubject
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
