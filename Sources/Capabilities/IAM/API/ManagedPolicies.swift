internal import API
internal import Identities

// Managed policies (iam-api.md 6.2).

enum CreatePolicy: IAMChange {
    static let name = "CreatePolicy"

    struct Request: TaggedRequest {
        typealias Target = PolicyTarget
        let name: String
        let path: String
        let document: String
        let description: String?
        let tags: [IAMTag]

        init(reading members: inout IAMMembers) {
            description = members.optional("Description", IAMShapes.policyDescription)
            path = members.optional("Path", IAMShapes.path) ?? "/"
            document = members.required("PolicyDocument", IAMShapes.document)
            name = members.required("PolicyName", IAMShapes.newName)
            tags = members.tags()
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        call.resource("policy", request.name, path: request.path, displayName: "policy \(request.name)")
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        let policy = try iam.createPolicy(
            request.name, path: request.path, document: request.document, description: request.description,
            tags: request.tags,
            id: call.newID(.policy),
            at: call.epochSeconds)
        return ElementOutput("Policy") {
            $0.policy(policy)
            if !policy.tags.isEmpty { $0.tags(policy.tags) }
        }
    }
}

enum GetPolicy: IAMRead {
    static let name = "GetPolicy"

    static func answer(_ request: TargetOnlyRequest<PolicyTarget>, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> ElementOutput
    {
        let policy = try iam.policy(request.name)
        return ElementOutput("Policy") {
            $0.policy(policy)
            $0.element("Description", policy.description)
            $0.tags(policy.tags)
        }
    }
}

enum DeletePolicy: IAMChange {
    static let name = "DeletePolicy"

    static func apply(_ request: TargetOnlyRequest<PolicyTarget>, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.deletePolicy(request.name)
        return NoResult()
    }
}

enum ListPolicies: IAMRead {
    static let name = "ListPolicies"

    struct Request: IAMRequest {
        let scope: PolicyScope
        let onlyAttached: Bool
        let usage: PolicyUsage?
        let pathPage: PathPageRequest

        init(reading members: inout IAMMembers) {
            scope =
                members.optional("Scope", IAMShapes.oneOf(PolicyScope.allCases.map(\.rawValue))).flatMap {
                    PolicyScope(rawValue: $0)
                } ?? .all
            onlyAttached = members.optional("OnlyAttached", QueryBoolean()) ?? false
            usage = members.policyUsage()
            pathPage = PathPageRequest(reading: &members)
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        .identity(arn: "*", displayName: "policy path \(request.pathPage.pathPrefix ?? "/")")
    }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<ManagedPolicy>
    {
        let page = iam.policies(
            try request.pathPage.page.pageRequest(), scope: request.scope,
            pathPrefix: request.pathPage.pathPrefix ?? "/",
            onlyAttached: request.onlyAttached,
            usage: request.usage)
        return PageOutput("Policies", page) { $1.policy($0) }
    }
}

/// ListEntitiesForPolicy: lists the users, groups and roles that use a policy.
enum ListEntitiesForPolicy: IAMRead {
    static let name = "ListEntitiesForPolicy"

    struct Request: TargetedRequest {
        typealias Target = PolicyTarget
        let name: String
        let kind: EntityKind?
        let usage: PolicyUsage?
        let pathPage: PathPageRequest

        init(reading members: inout IAMMembers) {
            kind = members.optional("EntityFilter", IAMShapes.oneOf(EntityKind.allCases.map(\.rawValue))).flatMap {
                EntityKind(rawValue: $0)
            }
            name = members.required("PolicyArn", IAMShapes.arn)
            usage = members.policyUsage()
            pathPage = PathPageRequest(reading: &members)
        }
    }

    struct Output: XMLOutput {
        let entities: Page<PolicyEntity>

        func write(to xml: inout XMLWriter) {
            for kind in [EntityKind.group, .user, .role] {
                xml.list("Policy\(kind.rawValue)s", entities.elements.filter { $0.kind == kind }) { entity, xml in
                    xml.element("\(kind.rawValue)Name", entity.identity.name)
                    xml.element("\(kind.rawValue)Id", entity.identity.id)
                }
            }
            xml.endOfPage(entities.nextMarker)
        }
    }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure) -> Output
    {
        Output(
            entities: try iam.entities(
                ofPolicy: request.name, try request.pathPage.page.pageRequest(), kind: request.kind,
                pathPrefix: request.pathPage.pathPrefix ?? "/",
                usage: request.usage))
    }
}

extension IAMMembers {
    fileprivate mutating func policyUsage() -> PolicyUsage? {
        optional("PolicyUsageFilter", IAMShapes.oneOf(PolicyUsage.allCases.map(\.rawValue))).flatMap {
            PolicyUsage(rawValue: $0)
        }
    }
}
