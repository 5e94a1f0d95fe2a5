internal import API
internal import Identities
internal import Policies

// Roles (iam-api.md section 7). Each operation's response omits different members of the role.

/// `MaxSigninSessionDuration`, which is not stored, and is therefore accepted only where it would limit nothing.
struct SignInDuration: Sendable {
    /// The upper bound of the cluster's `--session-limit`.
    private static let sessionSecondsMax = 86_400

    private let seconds: Int?

    init(reading members: inout IAMMembers) {
        seconds = members.optional("MaxSigninSessionDuration", QueryInteger(range: 3_600...7_776_000))
    }

    func validate(forRole name: String, in iam: AccountIdentities) throws(IdentityFailure) {
        guard let seconds, seconds < Self.sessionSecondsMax,
            iam.roleAndTrustPolicy(ofRole: name)?.policy.signInPolicy != nil
        else { return }
        throw IdentityFailure(
            .validationError,
            "Conclave does not offer a sign-in duration for each role. "
                + "Leave MaxSigninSessionDuration out, and set the cluster's --session-limit.")
    }
}

enum CreateRole: IAMChange {
    static let name = "CreateRole"
    static let readsOtherAccounts = true

    struct Request: BoundaryRequest {
        typealias Target = RoleTarget
        let name: String
        let path: String
        let trustPolicy: String
        let description: String?
        let maxSessionDuration: Int
        let signInDuration: SignInDuration
        let boundaryARN: String?
        let tags: [IAMTag]

        init(reading members: inout IAMMembers) {
            trustPolicy = members.required("AssumeRolePolicyDocument", IAMShapes.document)
            description = members.optional("Description", IAMShapes.description)
            maxSessionDuration =
                members.optional("MaxSessionDuration", IAMShapes.maxSessionDuration)
                ?? AccountIdentities.maxSessionDurationDefault
            path = members.optional("Path", IAMShapes.path) ?? "/"
            boundaryARN = members.optional("PermissionsBoundary", IAMShapes.arn)
            name = members.required("RoleName", IAMShapes.newRoleName)
            tags = members.tags()
            signInDuration = SignInDuration(reading: &members)
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        call.resource("role", request.name, path: request.path)
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let role = try iam.createRole(
            request.name, path: request.path, trustPolicy: request.trustPolicy, description: request.description,
            maxSessionDuration: request.maxSessionDuration, boundary: request.boundaryARN, tags: request.tags,
            id: call.newID(.role), at: call.epochSeconds)
        try request.signInDuration.validate(forRole: request.name, in: iam)
        return ElementOutput("Role") {
            $0.role(role)
            $0.boundaryAndTags(role.permissionsBoundary, role.tags)
        }
    }
}

enum GetRole: IAMRead {
    static let name = "GetRole"

    static func answer(_ request: TargetOnlyRequest<RoleTarget>, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> ElementOutput
    {
        let role = try iam.role(request.name)
        return ElementOutput("Role") {
            $0.role(role)
            $0.element("Description", role.description)
            $0.element("MaxSessionDuration", role.maxSessionDuration)
            $0.boundaryAndTags(role.permissionsBoundary, role.tags)
            $0.lastUse(of: role)
        }
    }
}

enum ListRoles: IAMRead {
    static let name = "ListRoles"

    static func targetResource(of request: PathPageRequest, _ call: Call) -> Resource {
        call.listResource("role", path: request.pathPrefix)
    }

    static func answer(_ request: PathPageRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<Role>
    {
        PageOutput("Roles", iam.roles(try request.page.pageRequest(), pathPrefix: request.pathPrefix ?? "/")) {
            role, xml in
            xml.role(role)
            xml.element("Description", role.description)
            xml.element("MaxSessionDuration", role.maxSessionDuration)
        }
    }
}

/// UpdateRole's output shape has no members, but clients expect its empty result element.
enum UpdateRole: IAMChange {
    static let name = "UpdateRole"

    struct Request: TargetedRequest {
        typealias Target = RoleTarget
        let name: String
        let description: String?
        let maxSessionDuration: Int?
        let signInDuration: SignInDuration

        init(reading members: inout IAMMembers) {
            description = members.optional("Description", IAMShapes.description)
            maxSessionDuration = members.optional("MaxSessionDuration", IAMShapes.maxSessionDuration)
            signInDuration = SignInDuration(reading: &members)
            name = members.required("RoleName", IAMShapes.name)
        }
    }

    struct Output: XMLOutput {
        func write(to xml: inout XMLWriter) {}
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
    {
        _ = try iam.updateRole(
            request.name, description: request.description, maxSessionDuration: request.maxSessionDuration)
        try request.signInDuration.validate(forRole: request.name, in: iam)
        return Output()
    }
}

enum UpdateRoleDescription: IAMChange {
    static let name = "UpdateRoleDescription"

    struct Request: TargetedRequest {
        typealias Target = RoleTarget
        let name: String
        let description: String

        init(reading members: inout IAMMembers) {
            description = members.required("Description", IAMShapes.description)
            name = members.required("RoleName", IAMShapes.name)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let role = try iam.updateRole(request.name, description: request.description)
        return ElementOutput("Role") {
            $0.role(role)
            $0.element("Description", role.description)
        }
    }
}

enum UpdateAssumeRolePolicy: IAMChange {
    static let name = "UpdateAssumeRolePolicy"
    static let readsOtherAccounts = true

    struct Request: TargetedRequest {
        typealias Target = RoleTarget
        let name: String
        let document: String
        let expectedHash: String?

        init(reading members: inout IAMMembers) {
            document = members.required("PolicyDocument", IAMShapes.document)
            expectedHash = members.expectedPolicyHash()
            name = members.required("RoleName", IAMShapes.name)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try PolicyHash.require(request.expectedHash) { () throws(IdentityFailure) in
            try iam.role(request.name).trustPolicy
        }
        try call.updateTrustPolicy(request.document, ofRole: request.name, in: &iam)
        return NoResult()
    }
}

enum DeleteRole: IAMChange {
    static let name = "DeleteRole"

    static func apply(_ request: TargetOnlyRequest<RoleTarget>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.deleteRole(request.name)
        return NoResult()
    }
}
