internal import API
internal import Identities
internal import Policies
internal import State

// OpenID Connect providers (iam-api.md section 8).

enum CreateOpenIDConnectProvider: IAMChange {
    static let name = "CreateOpenIDConnectProvider"

    struct Request: TaggedRequest {
        typealias Target = OpenIDProviderTarget
        let url: String
        let clientIDs: [String]
        let thumbprints: [String]
        let tags: [Identities.IAMTag]

        /// Reads the members in the order in which AWS reports their validation errors.
        init(reading members: inout IAMMembers) {
            clientIDs = members.optional("ClientIDList", IAMShapes.clientIDs) ?? []
            thumbprints = members.optional("ThumbprintList", IAMShapes.thumbprints) ?? []
            url = members.required("Url", IAMShapes.providerURL)
            tags = members.tags()
            for member in ["ContextProvider", "IdentityCenterInstanceArn"] {
                members.optional(member, UnsupportedShape("trusted identity propagation"))
            }
        }
    }

    struct Output: XMLOutput {
        let provider: OpenIDProvider

        func write(to xml: inout XMLWriter) {
            xml.element("OpenIDConnectProviderArn", provider.arn)
            if !provider.tags.isEmpty { xml.tags(provider.tags) }
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        let name = Issuer(url: request.url)?.nameAsWritten ?? request.url
        return OpenIDProviderTarget.resource(call.iamARN("oidc-provider/\(name)"), call)
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
    {
        Output(
            provider: try iam.createOpenIDProvider(
                request.url, clientIDs: request.clientIDs, thumbprints: request.thumbprints, tags: request.tags,
                at: call.epochSeconds
            ))
    }
}

enum GetOpenIDConnectProvider: IAMRead {
    static let name = "GetOpenIDConnectProvider"

    struct Output: XMLOutput {
        let provider: OpenIDProvider

        func write(to xml: inout XMLWriter) {
            xml.element("Url", provider.url)
            xml.list("ClientIDList", provider.clientIDs)
            xml.list("ThumbprintList", provider.thumbprints)
            xml.element("CreateDate", secondsSince1970: provider.createdAt)
            xml.tags(provider.tags)
        }
    }

    static func answer(
        _ request: TargetOnlyRequest<OpenIDProviderTarget>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> Output {
        Output(provider: try iam.openIDProvider(request.name))
    }
}

enum DeleteOpenIDConnectProvider: IAMChange {
    static let name = "DeleteOpenIDConnectProvider"

    static func apply(
        _ request: TargetOnlyRequest<OpenIDProviderTarget>, to iam: inout AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> NoResult {
        try iam.deleteOpenIDProvider(request.name)
        return NoResult()
    }
}

/// ListOpenIDConnectProviders: returns all providers, without pagination.
enum ListOpenIDConnectProviders: IAMRead {
    static let name = "ListOpenIDConnectProviders"

    struct Output: XMLOutput {
        let arns: [String]

        func write(to xml: inout XMLWriter) { xml.list("OpenIDConnectProviderList", arns) { $1.element("Arn", $0) } }
    }

    static func targetResource(of request: EmptyIAMRequest, _ call: Call) -> Resource {
        call.listResource("oidc-provider", path: nil)
    }

    static func answer(_ request: EmptyIAMRequest, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
    {
        Output(arns: iam.allOpenIDProviders.map(\.arn))
    }
}

enum UpdateOpenIDConnectProviderThumbprint: IAMChange {
    static let name = "UpdateOpenIDConnectProviderThumbprint"

    struct Request: TargetedRequest {
        typealias Target = OpenIDProviderTarget
        let name: String
        let thumbprints: [String]

        init(reading members: inout IAMMembers) {
            name = members.required("OpenIDConnectProviderArn", IAMShapes.arn)
            thumbprints = members.required("ThumbprintList", IAMShapes.thumbprints)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.setThumbprints(request.thumbprints, ofOpenIDProvider: request.name)
        return NoResult()
    }
}

// MARK: Client IDs

struct ClientIDRequest: TargetedRequest {
    typealias Target = OpenIDProviderTarget
    let name: String
    let clientID: String

    init(reading members: inout IAMMembers) {
        clientID = members.required("ClientID", IAMShapes.clientID)
        name = members.required("OpenIDConnectProviderArn", IAMShapes.arn)
    }
}

enum AddClientIDToOpenIDConnectProvider: IAMChange {
    static let name = "AddClientIDToOpenIDConnectProvider"

    static func apply(_ request: ClientIDRequest, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.addClientID(request.clientID, toOpenIDProvider: request.name)
        return NoResult()
    }
}

enum RemoveClientIDFromOpenIDConnectProvider: IAMChange {
    static let name = "RemoveClientIDFromOpenIDConnectProvider"

    static func apply(_ request: ClientIDRequest, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.removeClientID(request.clientID, fromOpenIDProvider: request.name)
        return NoResult()
    }
}
