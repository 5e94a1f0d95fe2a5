internal import API
internal import Identities
internal import JSON
internal import Policies
internal import Replicas
internal import Secrets
internal import State

/// The name of the policy that a secret's owner writes (behaviour section 10; model 1.44.5).
enum PolicyName {
    static let `default` = "default"

    /// Only the policy named `default` can be put or deleted.
    static func checkWritable(_ name: String?) throws(APIError) {
        guard name == nil || name == `default` else {
            throw APIError(.invalidParameter, "The only policy name that can be put or deleted is \(`default`).")
        }
    }
}

/// ARN, Name and PolicyName. Clients with older API models ignore PolicyName.
struct PolicyOutput: OutputStructure {
    let secret: SecretOutput
    var name = PolicyName.default

    func write(to json: inout JSONWriter) {
        secret.write(to: &json)
        json.member("PolicyName", name)
    }
}

/// PutResourcePolicy (behaviour 3.16): replaces the whole policy.
package enum PutResourcePolicy: SecretOperation {
    static let name = "PutResourcePolicy"

    struct Input: SecretInput {
        let secretID: String
        let policy: String
        let blocksPublicPolicy: Bool?
        let policyName: String?
        let expectedHash: String?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            policy = members.required("ResourcePolicy", Shapes.resourcePolicy)
            blocksPublicPolicy = members.optional("BlockPublicPolicy", BooleanShape())
            policyName = members.optional("PolicyName", Shapes.policyName)
            expectedHash = members.optional(PolicyHash.memberName, PolicyHash.shape)
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        key == .known(.blockPublicPolicy) ? input.blocksPublicPolicy.map { .flag($0) } : nil
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<PolicyOutput> {
        try PolicyName.checkWritable(input.policyName)
        // AWS's order of the checks on the document and on the secret is not known. A missing secret is reported first,
        // so that the caller does not fix the document in vain.
        return try call.requireLive(secret).flatMap { _ throws(APIError) in try call.parse(policy: input.policy) }
            .flatMap { policy throws(APIError) in
                guard input.blocksPublicPolicy != true || !policy.parsed.isPublic else {
                    throw APIError(.publicPolicy, APIError.publicPolicyMessage)
                }
                return try call.expectingPolicy(input.expectedHash, of: secret).flatMap { call throws(APIError) in
                    try call.change(secret) { secret in .putResourcePolicy(secret, policy: policy.storedText) }
                }
            }.map { outcome throws(APIError) in PolicyOutput(secret: try SecretOutput(outcome)) }
    }
}

/// DeleteResourcePolicy (behaviour 3.16). Also succeeds if there is no policy.
///
/// In that case it is served as a read, without a log entry, because External Secrets Operator calls it on every
/// refresh of a PushSecret.
enum DeleteResourcePolicy: SecretOperation {
    static let name = "DeleteResourcePolicy"

    struct Input: SecretInput {
        let policy: PolicyInput
        let expectedHash: String?

        var secretID: String { policy.secretID }

        init(reading members: inout Members) {
            policy = PolicyInput(reading: &members)
            expectedHash = members.optional(PolicyHash.memberName, PolicyHash.shape)
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<PolicyOutput> {
        try PolicyName.checkWritable(input.policy.policyName)
        return try call.whenCurrent().flatMap { call throws(APIError) in
            // Rechecks the caller, since a root's key may have been disabled while this node was lagging. For a write,
            // `apply` would detect that.
            _ = try call.services.authorizer.permissions(of: call)
            return try call.expectingPolicy(input.expectedHash, of: secret)
        }.flatMap { (call: Call) throws(APIError) -> Reply<PolicyOutput> in
            try call.require(secret).flatMap { record throws(APIError) -> Reply<PolicyOutput> in
                // A replica of another region's secret must refuse, whether or not it has a policy.
                guard record.readOnlyRefusal == nil else { return try delete(from: secret, call) }
                return try call.policy(secret).flatMap { storedPolicy throws(APIError) in
                    guard storedPolicy.policy == nil else { return try delete(from: secret, call) }
                    return .now(PolicyOutput(secret: SecretOutput(storedPolicy.arn)))
                }
            }
        }
    }

    private static func delete(from secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<PolicyOutput> {
        try call.change(secret) { secret in .deleteResourcePolicy(secret) }.map { outcome throws(APIError) in
            PolicyOutput(secret: try SecretOutput(outcome))
        }
    }
}

/// A secret's ID, and optionally the name of one of its policies.
struct PolicyInput: SecretInput {
    let secretID: String
    let policyName: String?

    init(reading members: inout Members) {
        secretID = members.required("SecretId", Shapes.secretID)
        policyName = members.optional("PolicyName", Shapes.policyName)
    }
}

/// GetResourcePolicy (behaviour 3.16). Terraform calls it on every refresh; a missing policy is not an error.
enum GetResourcePolicy: SecretOperation {
    static let name = "GetResourcePolicy"
    static let isReadOnly = true

    struct Output: OutputStructure {
        let identifiers: PolicyOutput
        let policy: String?

        func write(to json: inout JSONWriter) {
            identifiers.write(to: &json)
            if let policy { json.member("ResourcePolicy", policy) }
        }

        var capacityHint: Int { 512 + 2 * (policy?.utf8.count ?? 0) }
    }

    static func run(_ input: PolicyInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        return try call.policy(secret).flatMap { storedPolicy throws(APIError) in
            if input.policyName == AccountReplication.policyName,
                let policy = try call.managedPolicy(of: storedPolicy.arn)
            {
                return .now(
                    Output(
                        identifiers: PolicyOutput(
                            secret: SecretOutput(storedPolicy.arn), name: AccountReplication.policyName),
                        policy: policy))
            }
            guard input.policyName == nil || input.policyName == PolicyName.default else {
                throw APIError(.resourceNotFound, "Secrets Manager can't find the specified resource policy.")
            }
            return try call.displayText(policy: storedPolicy.policy).map {
                Output(identifiers: PolicyOutput(secret: SecretOutput(storedPolicy.arn)), policy: $0)
            }
        }
    }
}

/// ListResourcePolicies (behaviour section 10): at most two entries, so never a second page.
enum ListResourcePolicies: SecretOperation {
    static let name = "ListResourcePolicies"
    static let isReadOnly = true

    struct Input: SecretInput {
        let secretID: String
        let nextToken: String?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            _ = members.optional("MaxResults", Shapes.maxResults)
            nextToken = members.optional("NextToken", Shapes.nextToken)
        }
    }

    struct Output: OutputStructure {
        let policyNames: [String]

        func write(to json: inout JSONWriter) {
            json.name("ResourcePolicies")
            json.beginArray()
            for name in policyNames {
                json.beginObject()
                json.member("PolicyName", name)
                json.endObject()
            }
            json.endArray()
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        guard input.nextToken == nil else { throw .invalidNextToken }
        return try call.policy(secret).map { storedPolicy throws(APIError) in
            var names = storedPolicy.policy == nil ? [] : [PolicyName.default]
            if try call.managedPolicy(of: storedPolicy.arn) != nil { names.append(AccountReplication.policyName) }
            return Output(policyNames: names)
        }
    }
}
