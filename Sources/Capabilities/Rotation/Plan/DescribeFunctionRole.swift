internal import API
internal import JSON
internal import RotationClient
internal import Secrets
internal import State

/// Returns the policies that `conclave function create` gives a function's role, so that the console writes the same.
/// It needs no permission, since the answer follows from the input alone. The caller makes the calls to IAM.
enum DescribeFunctionRole: Operation {
    static let name = "DescribeFunctionRole"
    static let cost = CostClass.light
    static let isReadOnly = true
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let function: String
        let rotating: [String]
        let reading: [String]
        let followers: [String]
        let secretARNs: [String: String]

        init(reading members: inout Members) {
            let secrets = StringListShape(count: 0...100, element: Shapes.secretID)
            function = members.required("FunctionName", StringShape(1...64, pattern: FunctionARN.namePattern))
            rotating = members.required("Rotating", secrets)
            reading = members.optional("Reading", secrets) ?? []
            followers =
                members.optional(
                    "Followers", StringListShape(count: 0...LoginFollowers.countMax, element: Shapes.secretID)) ?? []
            secretARNs =
                members.optional(
                    "SecretArns", StringMapShape(key: Shapes.secretID, value: Shapes.secretID, count: 0...200)) ?? [:]
        }
    }

    struct Output: OutputStructure {
        let policy: String
        let additions: String

        func write(to json: inout JSONWriter) {
            json.member("TrustPolicy", RotationRole.trustPolicy)
            json.member("Policy", policy)
            json.member("Additions", additions)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.whenCurrent().map { call throws(APIError) in
            // Refuses credentials that have ended.
            _ = try call.services.authorizer.permissions(of: call)
            let scope = call.services.scope
            let followers = input.followers.compactMap { LoginFollowers.Secret($0) }
            guard followers.count == input.followers.count else {
                throw APIError(
                    .invalidParameter, "Each of Followers must be a secret's name with the suffix of its ARN.")
            }
            let policy = RotationRolePolicy(
                function: input.function, partition: scope.partition, region: scope.region, account: "\(call.account)",
                rotating: input.rotating, reading: input.reading, followers: followers, secretARNs: input.secretARNs)
            return Output(policy: policy.document, additions: policy.additions)
        }
    }
}
