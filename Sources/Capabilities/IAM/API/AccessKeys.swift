internal import API
internal import Access
internal import Crypto
internal import Identities
internal import Keyring
internal import State

// Access keys of users (iam-api.md 5.2).

/// CreateAccessKey: its response is the only one that contains the secret access key.
enum CreateAccessKey: IAMOperation {
    static let name = "CreateAccessKey"
    static let cost = CostClass.light

    typealias Request = OptionalUserRequest

    struct Output: XMLOutput {
        let key: AccessKeyMetadata
        let secret: SecretBytes

        func write(to xml: inout XMLWriter) {
            xml.element("AccessKey") {
                $0.accessKeyMetadata(key)
                $0.element("SecretAccessKey", base64Text: secret)
            }
        }
    }

    static func run(_ input: IAMInput<Request>, _ call: Call) throws(APIError) -> Reply<Output> {
        let account = call.account.description
        let id = AccessKeyID.make(
            prefix: .longTerm, account: account, random: SecureRandom.bytes(AccessKeyID.randomByteCount))
        let secret = AccessKey.random(account: account, generation: 0).secret
        let wrappedSecret = call.services.state.store.keyring.wrapCredential(secret, accessKeyID: id, account: account)
        call.record(issuedKey: id)
        return try call.changeIdentities { iam throws(IdentityFailure) in
            Output(
                key: try iam.createAccessKey(
                    of: try call.targetUser(input.request.userName), id: id, wrappedSecret: wrappedSecret,
                    at: call.epochSeconds),
                secret: secret)
        }
    }
}

enum ListAccessKeys: IAMRead {
    static let name = "ListAccessKeys"

    struct Request: UserTargetedRequest {
        let userName: String?
        let page: PageMembers

        init(reading members: inout IAMMembers) {
            userName = members.optional("UserName", IAMShapes.name)
            page = PageMembers(reading: &members)
        }
    }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> PageOutput<AccessKeyMetadata>
    {
        PageOutput(
            "AccessKeyMetadata",
            try iam.accessKeys(of: try call.targetUser(request.userName), try request.page.pageRequest())
        ) { $1.accessKeyMetadata($0) }
    }
}

enum UpdateAccessKey: IAMChange {
    static let name = "UpdateAccessKey"

    struct Request: UserTargetedRequest {
        let id: String
        let isActive: Bool
        let userName: String?

        init(reading members: inout IAMMembers) {
            id = members.required("AccessKeyId", IAMShapes.accessKeyID)
            isActive = members.required("Status", IAMShapes.accessKeyStatus) == "Active"
            userName = members.optional("UserName", IAMShapes.name)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.updateAccessKey(request.id, of: try call.targetUser(request.userName), active: request.isActive)
        return NoResult()
    }
}

enum DeleteAccessKey: IAMChange {
    static let name = "DeleteAccessKey"

    struct Request: UserTargetedRequest {
        let id: String
        let userName: String?

        init(reading members: inout IAMMembers) {
            id = members.required("AccessKeyId", IAMShapes.accessKeyID)
            userName = members.optional("UserName", IAMShapes.name)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.deleteAccessKey(request.id, of: try call.targetUser(request.userName))
        return NoResult()
    }
}

enum GetAccessKeyLastUsed: IAMOperation {
    static let name = "GetAccessKeyLastUsed"
    static let cost = CostClass.light
    static let isReadOnly = true

    struct Request: IAMRequest {
        let id: String

        init(reading members: inout IAMMembers) { id = members.required("AccessKeyId", IAMShapes.accessKeyID) }
    }

    struct Output: XMLOutput {
        let userName: String
        let lastUse: LastUse?

        func write(to xml: inout XMLWriter) {
            xml.element("UserName", userName)
            xml.element("AccessKeyLastUsed") {
                if let lastUse { $0.element("LastUsedDate", secondsSince1970: lastUse.at) }
                $0.element("Region", lastUse?.region ?? "N/A")
                $0.element("ServiceName", lastUse?.service ?? "N/A")
            }
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource { .wholeAccount }

    static func run(_ input: IAMInput<Request>, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.identities { iam throws(IdentityFailure) in iam.lastUse(ofAccessKey: input.request.id) }.map {
            keyUse throws(APIError) in
            guard let keyUse else {
                // Unlike other access-denied messages, this one has no colon after "perform".
                let refusal =
                    "User: \(call.principal.arn) is not authorized to perform iam:\(name) on resource: access key \(input.request.id)"
                throw APIError(.accessDenied, refusal)
            }
            return Output(userName: keyUse.userName, lastUse: keyUse.use)
        }
    }
}

extension XMLWriter {
    fileprivate mutating func accessKeyMetadata(_ key: AccessKeyMetadata) {
        element("UserName", key.userName)
        element("AccessKeyId", key.id)
        element("Status", key.isActive ? "Active" : "Inactive")
        element("CreateDate", secondsSince1970: key.createdAt)
    }
}
