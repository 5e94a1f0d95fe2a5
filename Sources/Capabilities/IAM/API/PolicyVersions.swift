internal import API
internal import Identities

// Versions of managed policies (iam-api.md 6.2).

/// CreatePolicyVersion: the response omits the document.
enum CreatePolicyVersion: IAMChange {
    static let name = "CreatePolicyVersion"

    struct Request: TargetedRequest {
        typealias Target = PolicyTarget
        let name: String
        let document: String
        let expectedHash: String?
        let isDefault: Bool

        init(reading members: inout IAMMembers) {
            name = members.required("PolicyArn", IAMShapes.arn)
            document = members.required("PolicyDocument", IAMShapes.document)
            expectedHash = members.expectedPolicyHash()
            isDefault = members.optional("SetAsDefault", QueryBoolean()) ?? false
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> ElementOutput
    {
        try PolicyHash.require(request.expectedHash) { () throws(IdentityFailure) in
            try iam.policyVersion(iam.policy(request.name).defaultVersion, of: request.name).document
        }
        let version = try iam.createPolicyVersion(
            request.name, document: request.document, asDefault: request.isDefault, at: call.epochSeconds)
        return ElementOutput("PolicyVersion") { $0.policyVersion(version, withDocument: false) }
    }
}

/// A request that names one version of a policy.
struct PolicyVersionRequest: TargetedRequest {
    typealias Target = PolicyTarget
    let name: String
    let versionID: String

    init(reading members: inout IAMMembers) {
        name = members.required("PolicyArn", IAMShapes.arn)
        versionID = members.required("VersionId", IAMShapes.versionID)
    }
}

enum GetPolicyVersion: IAMRead {
    static let name = "GetPolicyVersion"

    static func answer(_ request: PolicyVersionRequest, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> ElementOutput
    {
        let version = try iam.policyVersion(request.versionID, of: request.name)
        return ElementOutput("PolicyVersion") { $0.policyVersion(version, withDocument: true) }
    }
}

enum ListPolicyVersions: IAMRead {
    static let name = "ListPolicyVersions"

    static func answer(
        _ request: TargetPageRequest<PolicyTarget>, from iam: AccountIdentities, _ call: Call
    ) throws(IdentityFailure) -> PageOutput<PolicyVersion> {
        PageOutput("Versions", try iam.policyVersions(request.name, try request.page.pageRequest())) {
            $1.policyVersion($0, withDocument: false)
        }
    }
}

enum SetDefaultPolicyVersion: IAMChange {
    static let name = "SetDefaultPolicyVersion"

    static func apply(_ request: PolicyVersionRequest, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.setDefaultPolicyVersion(request.versionID, of: request.name)
        return NoResult()
    }
}

enum DeletePolicyVersion: IAMChange {
    static let name = "DeletePolicyVersion"

    static func apply(_ request: PolicyVersionRequest, to iam: inout AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        try iam.deletePolicyVersion(request.versionID, of: request.name)
        return NoResult()
    }
}
