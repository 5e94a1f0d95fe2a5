internal import API
internal import JSON
internal import Policies
internal import Secrets

/// ValidateResourcePolicy (behaviour 3.16): a document with a fault of form is refused as by PutResourcePolicy; a public one, or one that would keep
/// the caller from ever changing it, gets an entry in ValidationErrors.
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

    /// What is wrong with a document, as AWS's clients show it.
    enum Finding: Sendable {
        case isPublic
        case locksCallerOut

        fileprivate var checkName: String {
            switch self {
            case .isPublic: "BlockPublicPolicyCheck"
            // AWS has this check, but its name and sentence are not known. These are KMS's, for the same in a key's policy.
            case .locksCallerOut: "PolicyLockoutSafetyCheck"
            }
        }

        fileprivate var message: String {
            switch self {
            case .isPublic: APIError.publicPolicyMessage
            case .locksCallerOut: "The new resource policy will not allow you to update the resource policy in the future."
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

    /// Only the form of the id counts: AWS does not look the secret up.
    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard let secretID = input.secretID else { return .any }
        return .secret(try call.target(secretID), id: secretID)
    }

    static func alsoNeeds(_ input: Input, _ call: Call) -> [Right] { [Right(putting)] }

    private static let putting = "secretsmanager:\(PutResourcePolicy.name)"

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.read(policy: input.policy).map { policy throws(APIError) in
            var findings: [Finding] = []
            if policy.meaning.isPublic { findings.append(.isPublic) }
            if try !call.services.authorizer.wouldAllow(putting, call, under: policy.meaning) { findings.append(.locksCallerOut) }
            return Output(findings: findings)
        }
    }
}
