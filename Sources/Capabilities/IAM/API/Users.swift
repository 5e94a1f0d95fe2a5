internal import API
internal import Identities

// Users (iam-api.md 5.1).

enum CreateUser: IAMChange {
    static let name = "CreateUser"

    struct Request: BoundaryRequest {
        typealias Target = UserTarget
        let name: String
        let path: String
        let boundaryARN: String?
        let tags: [IAMTag]

        init(reading members: inout IAMMembers) {
            path = members.optional("Path", IAMShapes.path) ?? "/"
            boundaryARN = members.optional("PermissionsBoundary", IAMShapes.arn)
            tags = members.tags()
            name = members.required("UserName", IAMShapes.newUserName)
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        call.resource("user", request.name, path: request.path)
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let user = try iam.createUser(
            request.name, path: request.path, boundary: request.boundaryARN, tags: request.tags, id: call.newID(.user),
            at: call.epochSeconds)
        return ElementOutput("User") { $0.user(user, includesDetails: true) }
    }
}

enum GetUser: IAMRead {
    static let name = "GetUser"

    static func answer(_ request: OptionalUserRequest, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> ElementOutput
    {
        let user = try iam.user(try call.targetUser(request.userName))
        return ElementOutput("User") { $0.user(user, includesDetails: true) }
    }
}

enum UpdateUser: IAMChange {
    static let name = "UpdateUser"

    struct Request: TargetedRequest {
        typealias Target = UserTarget
        let name: String
        let newPath: String?
        let newName: String?

        init(reading members: inout IAMMembers) {
            newPath = members.optional("NewPath", IAMShapes.path)
            newName = members.optional("NewUserName", IAMShapes.newUserName)
            name = members.required("UserName", IAMShapes.name)
        }

        /// AWS requires the permission on both the old and the new ARN.
        func additionalPermissions(_ call: Call) -> [RequiredPermission] {
            [
                RequiredPermission(
                    "iam:UpdateUser", on: .renamed(arn: call.iamARN("user/\(name)"), name: newName, path: newPath))
            ]
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.updateUser(request.name, newName: request.newName, newPath: request.newPath)
        return NoResult()
    }
}

enum DeleteUser: IAMChange {
    static let name = "DeleteUser"

    static func apply(_ request: TargetOnlyRequest<UserTarget>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.deleteUser(request.name)
        return NoResult()
    }
}

enum ListUsers: IAMRead {
    static let name = "ListUsers"

    static func targetResource(of request: PathPageRequest, _ call: Call) -> Resource {
        call.listResource("user", path: request.pathPrefix)
    }

    static func answer(_ request: PathPageRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<User>
    {
        PageOutput("Users", iam.users(try request.page.pageRequest(), pathPrefix: request.pathPrefix ?? "/")) {
            $1.user($0, includesDetails: false)
        }
    }
}
