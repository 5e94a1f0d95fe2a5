internal import API
internal import Encodings
internal import JSON
package import Policies
internal import Secrets
internal import State

/// A statement of a function's policy (lambda-api.md 2.6).
struct FunctionPermission: Codable, InputStructure {
    static let idShape = StringShape(
        1...100,
        pattern: ShapePattern("([a-zA-Z0-9-_.]+)", of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-_.")))

    var id: String
    let action: String
    var principal: String
    /// The unique ID of the user or role that ``principal`` named, so that a later user or role with the same name does
    /// not inherit the grant. Nil for other principals, and in statements from releases before 0.9.0, which match by
    /// ARN.
    var principalID: String?
    var sourceARN: String?
    let sourceAccount: String?
    let organization: String?

    init(reading members: inout Members) {
        id = members.required("StatementId", Self.idShape)
        action = members.required("Action", StringShape(1...128))
        principal = members.required("Principal", StringShape(1...2_048))
        sourceARN = members.optional("SourceArn", StringShape(1...2_048))
        sourceAccount = members.optional("SourceAccount", StringShape(12...12))
        organization = members.optional("PrincipalOrgID", StringShape(12...34))
    }

    /// Writes each element as a single value, never as a list, because Terraform cannot read lists there.
    func write(on function: FunctionARN, to json: inout JSONWriter) {
        json.member("Sid", id)
        json.member("Effect", "Allow")
        if principal == "*" {
            json.member("Principal", principal)
        } else {
            json.member("Principal", [principal.hasSuffix(".amazonaws.com") ? "Service" : "AWS": principal])
        }
        json.member("Action", action)
        json.member("Resource", function.description)
        let equalsConditions = ["AWS:SourceAccount": sourceAccount, "aws:PrincipalOrgID": organization].compactMapValues
        { $0 }
        guard sourceARN != nil || !equalsConditions.isEmpty else { return }
        json.object("Condition") { json in
            if !equalsConditions.isEmpty { json.member("StringEquals", equalsConditions) }
            if let sourceARN { json.member("ArnLike", ["AWS:SourceArn": sourceARN]) }
        }
    }
}

extension LambdaFunction {
    fileprivate var policyText: String {
        JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.member("Id", "default")
            json.array("Statement", content.permissions) { json, permission in
                json.object { permission.write(on: arn, to: &$0) }
            }
        }
    }

    /// The parsed resource policy; nil if there are no statements or they do not parse.
    package var policy: Policy? {
        guard !content.permissions.isEmpty else { return nil }
        return try? Policy(stored: authorizationPolicyText, for: .resource)
    }

    /// The policy text used for authorization, with unique IDs in place of user and role ARNs.
    private var authorizationPolicyText: String {
        var function = self
        for (index, permission) in content.permissions.enumerated() {
            // Renumber the statements, since Lambda accepts statement IDs that other policies do not allow.
            function.content.permissions[index].id = "\(index)"
            function.content.permissions[index].principal = permission.principalID ?? permission.principal
        }
        return function.policyText
    }

    /// The policy text with the current ARNs of its users and roles. A deleted principal is shown by its unique ID.
    fileprivate func displayPolicyText(_ identities: IdentityCache) throws(APIError) -> String {
        var function = self
        for (index, permission) in content.permissions.enumerated() {
            guard let id = permission.principalID else { continue }
            function.content.permissions[index].principal = try identities.arn(ofPrincipal: id) ?? id
        }
        return function.policyText
    }

    /// Whether Secrets Manager may invoke this function to rotate `secret`.
    func canRotate(_ secret: SecretARN) -> Bool {
        guard secret.account == arn.key.account, let policy else { return false }
        return policy.allowsService(
            "secretsmanager.amazonaws.com", Invoke.iamAction, on: arn.description, for: secret.description)
    }
}

enum AddPermission: FunctionOperation {
    static let name = "AddPermission"
    static let answersEarly = true
    static let route = RESTRoute("POST", "/2015-03-31/functions/{FunctionName}/policy", status: 201)
    static let policyByteCountMax = 20_480

    struct Input: FunctionInput {
        let target: FunctionTarget
        let permission: FunctionPermission
        let revision: String?
        /// The name of a member that restricts the permission to a kind of caller that this server does not have.
        /// Ignoring the member would grant more than was requested.
        let unsupportedMember: String?

        init(reading members: inout Members) {
            unsupportedMember = ["EventSourceToken", "FunctionUrlAuthType", "InvokedViaFunctionUrl"].first {
                members.isPresent($0)
            }
            target = FunctionTarget(reading: &members)
            permission = FunctionPermission(reading: &members)
            revision = members.optional("RevisionId", StringShape())
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        key == .other("lambda:principal") ? .text(input.permission.principal) : nil
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        if let name = input.unsupportedMember {
            throw .invalidValue("\(name) is not supported: there are no function URLs or Alexa events. Leave it out.")
        }
        var normalizedPermission = input.permission
        if let account = AccountID(normalizedPermission.principal) {
            normalizedPermission.principal = "arn:\(call.services.scope.partition):iam::\(account):root"
        }
        let permission = normalizedPermission
        guard permission.action == "*" || permission.action.hasPrefix("lambda:") else {
            throw .invalidValue("The Action must begin with 'lambda:'.")
        }
        guard !permission.action.contains(where: { $0 == " " || $0 == "," }) else {
            throw .invalidValue("A permission has one Action.")
        }
        let identities = call.services.identities
        return try call.updateFunction(ifRevision: input.revision) { function throws(APIError) in
            try add(permission, to: &function, identities)
        }
        .map { function in
            ClosureOutput { $0.member("Statement", JSONWriter.text { permission.write(on: function.arn, to: &$0) }) }
        }
    }

    private static let invalidPrincipal = APIError.invalidValue(
        "The provided principal was invalid. Please check the principal and try again.")

    /// - Returns: Nil if the principal is not a user or role.
    private static func uniqueID(of principal: String, _ identities: IdentityCache) throws(APIError) -> String? {
        guard let type = ARN(principal)?.resourcePath[0], type == "user" || type == "role" else { return nil }
        do throws(APIError) { return try identities.id(ofPrincipal: principal) } catch {
            throw error.code == .malformedPolicyDocument ? invalidPrincipal : error
        }
    }

    private static func add(
        _ permission: FunctionPermission, to function: inout LambdaFunction, _ identities: IdentityCache
    ) throws(APIError) {
        guard !function.content.permissions.contains(where: { $0.id == permission.id }) else {
            throw APIError(
                .lambda(.conflict),
                "The statement id (\(permission.id)) provided already exists. Please provide a new statement id, or remove the existing statement."
            )
        }
        var storedPermission = permission
        storedPermission.principalID = try uniqueID(of: permission.principal, identities)
        function.content.permissions.append(storedPermission)
        let text = function.policyText
        guard text.utf8.count <= policyByteCountMax else {
            throw APIError(
                .lambda(.policyLengthExceeded),
                "The final policy size (\(text.utf8.count)) is bigger than the limit (\(policyByteCountMax)).")
        }
        let countMax = PolicyError.Limit.statements.rawValue
        guard function.content.permissions.count <= countMax else {
            throw APIError(
                .lambda(.policyLengthExceeded),
                "The policy would have more than \(countMax) statements. Remove a permission first.")
        }
        // Validate the new statement on its own, since new statements are parsed more strictly than stored ones.
        var singleStatementFunction = function
        singleStatementFunction.content.permissions = [permission]
        singleStatementFunction.content.permissions[0].id = "0"
        guard (try? Policy(singleStatementFunction.policyText, for: .resource)) != nil, function.policy != nil else {
            throw invalidPrincipal
        }
    }
}

enum RemovePermission: FunctionOperation {
    static let name = "RemovePermission"
    static let answersEarly = true
    static let route = RESTRoute("DELETE", "/2015-03-31/functions/{FunctionName}/policy/{StatementId}", status: 204)

    struct Input: FunctionInput {
        let target: FunctionTarget
        let id: String
        let revision: String?

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            id = members.required("StatementId", FunctionPermission.idShape)
            revision = members.query("RevisionId").first
        }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.updateFunction(ifRevision: input.revision) { function throws(APIError) in
            let permissions = function.content.permissions
            guard !permissions.isEmpty else {
                throw APIError(.lambda(.notFound), "No policy is associated with the given resource.")
            }
            guard let index = permissions.firstIndex(where: { $0.id == input.id }) else {
                throw APIError(.lambda(.notFound), "Statement \(input.id) is not found in resource policy.")
            }
            function.content.permissions.remove(at: index)
        }.map { _ in NoOutput() }
    }
}

enum GetFunctionPolicy: FunctionOperation {
    static let name = "GetPolicy"
    static let route = RESTRoute("GET", "/2015-03-31/functions/{FunctionName}/policy")
    static let isReadOnly = true

    static func run(_ input: FunctionTarget, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.function().map { function throws(APIError) in
            guard !function.content.permissions.isEmpty else {
                throw APIError(.lambda(.notFound), "The resource you requested does not exist.")
            }
            let policy = try function.displayPolicyText(call.services.identities)
            return ClosureOutput { json in
                json.member("Policy", policy)
                json.member("RevisionId", function.revision.rawValue)
            }
        }
    }
}
