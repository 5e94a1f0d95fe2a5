internal import API
internal import Identities
internal import JSON
internal import Policies
internal import State

/// Validates and normalizes key policies. Each key has exactly one (kms-api.md section 7).
enum KeyPolicy {
    static let name = "default"
    static let bypassConditionKey = "kms:bypasspolicylockoutsafetycheck"
    /// Maximum policy length, excluding white space.
    static let characterCountMax = 32_768
    /// Maximum policy size including white space, so that a key fits in a log entry.
    private static let byteCountMax = 131_072

    /// Validates a policy and returns its stored form, in which users and roles are named by their unique IDs.
    ///
    /// - Parameter document: Nil selects the default policy, which delegates to the account's IAM policies.
    static func storedForm(_ document: String?, _ call: Call) throws(APIError) -> String {
        guard let document else { return defaultPolicy(root: call.rootARN(of: call.account)) }
        let count =
            document.utf8.count > byteCountMax ? document.utf8.count : PolicyText.quotaCharacterCount(of: document)
        guard count <= characterCountMax else {
            throw APIError(
                .limitExceeded,
                "Keys support only policies up to \(characterCountMax) characters long in this region. The supplied policy was \(count) characters long."
            )
        }
        let unknownPrincipal = APIError(
            .malformedPolicyDocument, "Policy contains a statement with one or more invalid principals.")
        do throws(PolicyError) { _ = try Policy(document, for: .key) } catch {
            if case .unsupportedPrincipal = error.rule { throw unknownPrincipal }
            throw APIError(.malformedPolicyDocument, error.message.isEmpty ? nil : error.message)
        }
        return try PolicyText.replacingPrincipals(in: document) { name throws(APIError) in
            try call.storedForm(principal: name, orThrow: unknownPrincipal)
        }
    }

    /// Rejects a policy that would prevent the caller from changing it again.
    ///
    /// - Parameter key: The key with the proposed policy.
    static func checkLockout(of key: LoadedKey, _ call: Call) throws(APIError) {
        guard
            try call.keyCheck(key, KeyUse(conditionValues: [bypassConditionKey: .flag(false)])).decide(.putKeyPolicy)
                .isAllowed
        else {
            throw APIError(
                .malformedPolicyDocument,
                "The new key policy will not allow you to update the key policy in the future.")
        }
    }

    private static func defaultPolicy(root: String) -> String {
        """
        {
          "Version" : "2012-10-17",
          "Id" : "key-default-1",
          "Statement" : [ {
            "Sid" : "Enable IAM User Permissions",
            "Effect" : "Allow",
            "Principal" : {
              "AWS" : "\(root)"
            },
            "Action" : "kms:*",
            "Resource" : "*"
          } ]
        }
        """
    }
}

extension Call {
    func rootARN(of account: AccountID) -> String { "arn:\(services.scope.partition):iam::\(account):root" }

    /// Returns the key's policy with the current ARNs of its users and roles.
    fileprivate func displayPolicy(of key: LoadedKey) throws(APIError) -> String {
        try PolicyText.replacingPrincipals(in: key.record.policy) { id throws(APIError) in
            try services.identities.arn(ofPrincipal: id)
        }
    }

    /// Converts a principal to its stored form: the unique ID for a user or role, and the root ARN for an account.
    ///
    /// - Parameter notFoundError: The error to throw if the principal does not exist.
    func storedForm(principal name: String, orThrow notFoundError: APIError) throws(APIError) -> String {
        do throws(APIError) {
            let id = try services.identities.id(ofPrincipal: name)
            return id ?? AccountID(name).map { rootARN(of: $0) } ?? name
        } catch {
            throw error.code == .malformedPolicyDocument ? notFoundError : error
        }
    }
}

extension KMS {
    enum PutKeyPolicy: KMSOperation {
        struct Input: InputStructure {
            let keyAndPolicyName: GetKeyPolicy.Input
            let policy: String
            let skipsLockoutCheck: Bool
            let expectedHash: String?

            init(reading members: inout Members) {
                keyAndPolicyName = GetKeyPolicy.Input(reading: &members)
                policy = members.required("Policy", KMSShapes.policy)
                skipsLockoutCheck = members.flag("BypassPolicyLockoutSafetyCheck")
                expectedHash = members.optional(PolicyHash.memberName, PolicyHash.shape)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            guard input.keyAndPolicyName.name == KeyPolicy.name else {
                throw APIError(.validation, "Invalid policy name")
            }
            return try NamedKey(
                input.keyAndPolicyName.keyID,
                use: KeyUse(conditionValues: [KeyPolicy.bypassConditionKey: .flag(input.skipsLockoutCheck)]), call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            if let hash = input.expectedHash { try PolicyHash.require(hash, matches: call.displayPolicy(of: key)) }
            var record = key.record
            record.policy = try KeyPolicy.storedForm(input.policy, call)
            let proposedKey = try LoadedKey(record, basis: key.basis, in: call.services.keys.inventory)
            if !input.skipsLockoutCheck { try KeyPolicy.checkLockout(of: proposedKey, call) }
            return try call.propose([.key(record)], of: key)
        }
    }

    enum GetKeyPolicy: KMSQuery {
        struct Input: InputStructure {
            let keyID: String
            let name: String

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                name = members.optional("PolicyName", KMSShapes.policyName) ?? KeyPolicy.name
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            guard input.name == KeyPolicy.name else { throw APIError(.kms(.notFound), "No such policy exists") }
            let policyWithARNs = try call.displayPolicy(of: key)
            return ClosureOutput { json in
                json.member("Policy", policyWithARNs)
                json.member("PolicyName", KeyPolicy.name)
            }
        }
    }

    enum ListKeyPolicies: KMSQuery {
        typealias Input = KeyListInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func answer(_ input: Input, on _: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            ClosureOutput { json in
                json.array("PolicyNames", [KeyPolicy.name]) { $0.string($1) }
                json.member("Truncated", false)
            }
        }
    }
}
