internal import API
internal import Identities
internal import JSON
internal import State

extension Service {
    /// The part of the service `conclave` that shows what a grant would store.
    static let grantPolicies = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [DescribeGrantPolicy.self],
        writeMode: .afterBarrier, recordedParameters: RecordedParameters("Right Pattern"), secretMembers: [],
        requiredComponents: [])
}

/// Returns the policy that a grant stores for a role, user or group, for the console's previews and its policy editor.
/// It needs no permission, since the answer follows from the input alone.
enum DescribeGrantPolicy: Operation {
    static let name = "DescribeGrantPolicy"
    static let cost = CostClass.light
    static let isReadOnly = true
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let right: SecretGrant.Access
        let pattern: String

        init(reading members: inout Members) {
            right = members.required("Right", StringShape(oneOf: ["read", "write"])) == "write" ? .write : .read
            pattern = members.required("Pattern", StringShape(1...1_024))
        }
    }

    struct Output: OutputStructure {
        let document: String
        let resourceARN: String

        func write(to json: inout JSONWriter) {
            json.member("PolicyDocument", document)
            json.member("ResourceArn", resourceARN)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.whenCurrent().map { call throws(APIError) in
            // Refuses credentials that have ended.
            _ = try call.services.authorizer.permissions(of: call)
            let pattern: SecretPattern
            do throws(SecretPattern.Invalid) { pattern = try SecretPattern(input.pattern) } catch {
                throw APIError(.invalidRequest, "The pattern \(error.reason).")
            }
            let grant = SecretGrant(
                access: input.right, pattern: pattern, partition: call.services.scope.partition,
                account: "\(call.account)")
            return Output(document: grant.storedDocument, resourceARN: grant.resourceARN)
        }
    }
}
