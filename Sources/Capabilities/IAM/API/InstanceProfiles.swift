internal import API
internal import Identities
internal import Policies

// Instance profiles (iam-api.md section 9).

enum CreateInstanceProfile: IAMChange {
    static let name = "CreateInstanceProfile"

    struct Request: TaggedRequest {
        typealias Target = InstanceProfileTarget
        let name: String
        let path: String
        let tags: [IAMTag]

        init(reading members: inout IAMMembers) {
            name = members.required("InstanceProfileName", IAMShapes.instanceProfileName)
            path = members.optional("Path", IAMShapes.path) ?? "/"
            tags = members.tags()
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        call.resource("instance-profile", request.name, path: request.path)
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let profile = try iam.createInstanceProfile(
            request.name, path: request.path, tags: request.tags, id: call.newID(.instanceProfile),
            at: call.epochSeconds)
        return ElementOutput("InstanceProfile") {
            $0.instanceProfile(profile)
            if !profile.tags.isEmpty { $0.tags(profile.tags) }
        }
    }
}

enum GetInstanceProfile: IAMRead {
    static let name = "GetInstanceProfile"

    static func answer(
        _ request: TargetOnlyRequest<InstanceProfileTarget>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> ElementOutput {
        let profile = try iam.instanceProfile(request.name)
        return ElementOutput("InstanceProfile") {
            $0.instanceProfile(profile)
            $0.tags(profile.tags)
        }
    }
}

enum DeleteInstanceProfile: IAMChange {
    static let name = "DeleteInstanceProfile"

    static func apply(
        _ request: TargetOnlyRequest<InstanceProfileTarget>, to iam: inout AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> NoResult {
        try iam.deleteInstanceProfile(request.name)
        return NoResult()
    }
}

enum ListInstanceProfiles: IAMRead {
    static let name = "ListInstanceProfiles"

    static func targetResource(of request: PathPageRequest, _ call: Call) -> Resource {
        call.listResource("instance-profile", path: request.pathPrefix)
    }

    static func answer(_ request: PathPageRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<InstanceProfile>
    {
        PageOutput(
            "InstanceProfiles",
            iam.instanceProfiles(try request.page.pageRequest(), pathPrefix: request.pathPrefix ?? "/")
        ) {
            $1.instanceProfile($0)
        }
    }
}

enum ListInstanceProfilesForRole: IAMRead {
    static let name = "ListInstanceProfilesForRole"

    static func answer(
        _ request: TargetPageRequest<RoleTarget>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> PageOutput<InstanceProfile> {
        PageOutput("InstanceProfiles", try iam.instanceProfiles(ofRole: request.name, try request.page.pageRequest())) {
            $1.instanceProfile($0)
        }
    }
}

// MARK: Roles in instance profiles

struct ProfileRoleRequest: TargetedRequest {
    typealias Target = InstanceProfileTarget
    /// The instance profile's name.
    let name: String
    let roleName: String

    init(reading members: inout IAMMembers) {
        name = members.required("InstanceProfileName", IAMShapes.instanceProfileName)
        roleName = members.required("RoleName", IAMShapes.name)
    }
}

enum AddRoleToInstanceProfile: IAMChange {
    static let name = "AddRoleToInstanceProfile"

    /// Anyone who uses the profile gets the role's permissions, so adding a role requires iam:PassRole on it.
    struct Request: TargetedRequest {
        typealias Target = InstanceProfileTarget
        let profile: ProfileRoleRequest
        var name: String { profile.name }

        init(reading members: inout IAMMembers) { profile = ProfileRoleRequest(reading: &members) }

        func additionalPermissions(_ call: Call) -> [RequiredPermission] {
            [RequiredPermission("iam:PassRole", on: call.resource("role", profile.roleName))]
        }
        func condition(_ key: ConditionKey) -> ContextValue? {
            key == .passedToService ? .text("ec2.amazonaws.com") : nil
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.addRole(request.profile.roleName, toInstanceProfile: request.name)
        return NoResult()
    }
}

enum RemoveRoleFromInstanceProfile: IAMChange {
    static let name = "RemoveRoleFromInstanceProfile"

    static func apply(_ request: ProfileRoleRequest, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.removeRole(request.roleName, fromInstanceProfile: request.name)
        return NoResult()
    }
}
