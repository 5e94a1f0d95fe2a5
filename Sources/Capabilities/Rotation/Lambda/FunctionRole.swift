internal import API
internal import Access
internal import Crypto
internal import IAM
internal import Identities
internal import KMS
internal import Keyring
internal import Policies
internal import Secrets
internal import State

/// The execution role whose permissions a function has while it runs.
struct FunctionRole {
    static let service = "lambda.amazonaws.com"
    /// The operations that every rotation calls on its secret.
    static let requiredOperations = ["DescribeSecret", "GetSecretValue", "PutSecretValue", "UpdateSecretVersionStage"]
    /// The only actions that a rotation step may perform on other secrets, provided that the role allows them.
    private static let readActions = [
        "secretsmanager:Get*", "secretsmanager:BatchGet*", "secretsmanager:Describe*", "secretsmanager:List*",
    ]

    private let source: Session.Source
    private let function: FunctionKey

    /// - Throws: Lambda's error if the role does not exist in the function's account, or does not trust Lambda.
    init(of function: LambdaFunction, _ call: Call) throws(APIError) {
        guard let identities = try call.services.identities.currentAccount(function.arn.key.account)?.identities,
            let role = AssumableRole(function.content.role, in: identities),
            role.trusts(Self.service, for: function.arn.description, during: call)
        else { throw .roleNotForLambda }
        source = role.sessionSource
        self.function = function.arn.key
    }

    /// Issues credentials that stop working when the runner's claim on the invocation ends, or when the runner's own
    /// access key stops working.
    ///
    /// - Parameter secrets: For a rotation step, the only secrets that the credentials may change.
    func session(
        for claim: Session.RunnerClaim?, until expiresAt: Timestamp, rotating secrets: [SecretARN]?, _ call: Call
    )
        throws(APIError) -> NewSession
    {
        var session = Session(
            source, name: function.name, issuedAt: call.epochSeconds, expiresAt: expiresAt.millisecondsSince1970 / 1_000
        )
        session.policy = secrets.map(Self.policy)
        session.runnerClaim = claim
        return try NewSession(session, in: function.account.description, call)
    }

    /// The ARN that all sessions of the function have.
    func sessionARN(_ call: Call) throws(APIError) -> String { try impersonating(call).principal.arn }

    /// - Throws: The error that the function would get if it called one of these operations now.
    func require(_ operations: [String], on secret: SecretAddress, stage: StagingLabel? = nil, _ call: Call)
        throws(APIError)
    {
        var functionCall = try impersonating(call)
        // A function's own calls are local.
        functionCall.failover = nil
        guard let resource = call.resource(ofSecret: secret),
            let account = try call.services.identities.currentAccount(function.account),
            let permissions = CallerPermissions(functionCall.principal, in: account)
        else { throw .secretNotFound }
        let check = try AccessCheck(functionCall, permissions, on: resource) { key in
            key == .known(.versionStage) ? stage.map { .text($0.rawValue) } : nil
        }
        for operation in operations { try check.require(Action("secretsmanager:\(operation)")) }
    }

    /// - Throws: The error that the function would get from the secret's KMS key if it wrote a version now.
    func requireKey(of secret: SecretRecord, _ call: Call) throws(APIError) {
        guard secret.hasOwnKey, let name = secret.kmsKeyID else { return }
        _ = try impersonating(call).encryption(under: name, for: call.arn(of: secret), .random())
    }

    /// Returns the function with its environment variables decrypted, for a runner.
    ///
    /// - Throws: If the function's KMS key cannot decrypt the variables.
    func withDecryptedEnvironment(_ function: LambdaFunction, _ call: Call) throws(APIError) -> LambdaFunction {
        guard let key = function.content.environmentKey else { return function }
        var decryptedFunction = function
        var functionCall = try impersonating(call)
        functionCall.state.audit = call.state.audit
        decryptedFunction.decryptedEnvironment = .success(
            try key.decryptVariables(of: function.arn, isFunctionCaller: true, functionCall))
        return decryptedFunction
    }

    /// Returns a copy of the call with the function's role as its principal.
    private func impersonating(_ call: Call) throws(APIError) -> Call {
        var functionCall = call
        functionCall.state = call.services.state.account(function.account, at: call.now, on: call.eventLoop)
        // Nobody receives this session, so it must not appear in the call's audit record.
        var unaudited = call
        unaudited.state.audit = nil
        functionCall.principal = try session(for: nil, until: call.now, rotating: nil, unaudited).principal
        return functionCall
    }

    /// Returns the secret values that a rotation step is allowed to know. They are for the server's own use, and the
    /// read is not counted as an access.
    ///
    /// - Throws: The error that the function would get if it read the values now.
    func values(of secret: SecretAddress, _ call: Call) throws(APIError) -> [SecretBytes] {
        try require(["GetSecretValue"], on: secret, call)
        let functionCall = try impersonating(call)
        var values: [SecretBytes] = []
        for label in StagingLabel.builtIn {
            // A step writes the pending value itself, but knows the previous value only if it is allowed to read it.
            if label == .previous, (try? require(["GetSecretValue"], on: secret, stage: label, call)) == nil {
                continue
            }
            guard
                case .success(let stored) = try call.store.runQuery({
                    try $0.secrets.value(at: secret, VersionSelector(label: label))
                })
            else { continue }
            let material = try functionCall.material(of: stored.version)
            values.append(try call.store.runQuery { try $0.secrets.valueCipher.plaintext(of: stored, under: material) })
        }
        return values
    }

    /// The session policy of a rotation step. It uses explicit denies, because another secret's policy could grant what
    /// is merely omitted. KMS keys are usable only through Secrets Manager. CreateSecret is denied separately, because
    /// a new secret could be named to match the end of the ARN.
    private static func policy(rotating secrets: [SecretARN]) -> String {
        // No escaping is needed: neither the actions nor an ARN contain a character that is special in JSON or in
        // policies.
        policyPrefix + "[\"" + secrets.map(\.description).joined(separator: "\",\"") + "\"]}]}"
    }

    static let policyPrefix = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"},\
        {"Effect":"Deny","Action":"secretsmanager:CreateSecret","Resource":"*"},\
        {"Effect":"Deny","Action":"kms:*","Resource":"*","Condition":{"Null":{"kms:ViaService":"true"}}},\
        {"Effect":"Deny","NotAction":["kms:*","\(readActions.joined(separator: "\",\""))"],"NotResource":
        """
}

extension Call {
    /// Looks a secret up for an access check; nil if it does not exist.
    func resource(ofSecret secret: SecretAddress) -> Resource? {
        (try? store.secrets.accessAttributes(of: secret)).map {
            .secret(.local(secret), id: $0.arn.description, attributes: services.identities.attributes(of: $0))
        }
    }
}
