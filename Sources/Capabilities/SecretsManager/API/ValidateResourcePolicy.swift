internal import API
internal import JSON
internal import Policies
internal import Secrets

/// ValidateResourcePolicy (behaviour 3.16). A malformed document is refused, as by PutResourcePolicy. A public policy,
/// or one that would prevent the caller from changing it again, gets an entry in ValidationErrors.
package enum ValidateResourcePolicy: Operation {
    static let name = "ValidateResourcePolicy"
    static let cost = CostClass.light

    struct Input: InputStructure {
        let secretID: String?
        let policy: String

        init(reading members: inout Members) {
            secretID = members.optional("SecretId", Shapes.secretID)
            policy = members.required("ResourcePolicy", Shapes.resourcePolicy)
        }
    }

    /// A problem with a document, as AWS's clients show it.
    enum Finding: Sendable {
        case isPublic
        case locksCallerOut

        fileprivate var checkName: String {
            switch self {
            case .isPublic: "BlockPublicPolicyCheck"
            // AWS has this check, but its name and message are not known. These are modelled on KMS's equivalent check
            // for key policies.
            case .locksCallerOut: "PolicyLockoutSafetyCheck"
            }
        }

        fileprivate var message: String {
            switch self {
            case .isPublic: APIError.publicPolicyMessage
            case .locksCallerOut:
                "The new resource policy will not allow you to update the resource policy in the future."
            }
        }
    }

    struct Output: OutputStructure {
        let findings: [Finding]

        func write(to json: inout JSONWriter) {
            json.member("PolicyValidationPassed", findings.isEmpty)
            json.name("ValidationErrors")
            json.beginArray()
            for finding in findings {
                json.beginObject()
                json.member("CheckName", finding.checkName)
                json.member("ErrorMessage", finding.message)
                json.endObject()
            }
            json.endArray()
        }
    }

    /// Only the format of the ID is checked, since AWS does not look the secret up.
    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard let secretID = input.secretID else { return .any }
        return .secret(try call.target(secretID), id: secretID)
    }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        [RequiredPermission(putPolicyAction)]
    }

    private static let putPolicyAction = "secretsmanager:\(PutResourcePolicy.name)"

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.parse(policy: input.policy).map { policy throws(APIError) in
            var findings: [Finding] = []
            if policy.parsed.isPublic { findings.append(.isPublic) }
            if try !call.services.authorizer.wouldAllow(putPolicyAction, call, under: policy.parsed) {
                findings.append(.locksCallerOut)
            }
            return Output(findings: findings)
        }
    }
}
