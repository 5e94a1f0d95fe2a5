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
    enum PolicyProblem: Sendable {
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
        let problems: [PolicyProblem]

        func write(to json: inout JSONWriter) {
            json.member("PolicyValidationPassed", problems.isEmpty)
            json.name("ValidationErrors")
            json.beginArray()
            for problem in problems {
                json.beginObject()
                json.member("CheckName", problem.checkName)
                json.member("ErrorMessage", problem.message)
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

    static func itemID(of input: Input) -> String? { input.secretID }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        [RequiredPermission(putPolicyAction)]
    }

    private static let putPolicyAction = "secretsmanager:\(PutResourcePolicy.name)"

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.parse(policy: input.policy).map { policy throws(APIError) in
            var problems: [PolicyProblem] = []
            if policy.parsed.isPublic { problems.append(.isPublic) }
            if try !call.services.authorizer.wouldAllow(putPolicyAction, call, under: policy.parsed) {
                problems.append(.locksCallerOut)
            }
            return Output(problems: problems)
        }
    }
}
