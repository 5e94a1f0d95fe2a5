internal import API
internal import JSON
internal import Policies
internal import RotationClient
internal import Secrets
internal import State

private let rotateAction = "secretsmanager:\(RotateSecret.name)"

private func rotateCondition(function: String?) -> @Sendable (ConditionKey) -> ContextValue? {
    { $0 == .known(.rotationFunction) ? function.map { .text($0) } : nil }
}

/// Binds a rotation to the login that a plan showed. It reads no value of the secret, so a login that is written after
/// the plan is never bound.
enum BindLogin: SecretOperation {
    static let name = "BindLogin"
    static let answersEarly = true
    /// Whoever may rotate the secret may bind it, so that no policy needs a new action.
    static let isSelfAuthorizing = true

    struct Input: SecretInput {
        let secretID: String
        let function: String?
        let login: LoginInput

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            function = members.optional("FunctionName", Shapes.rotationLambdaARN)
            login = members.required("Login", StructureShape(LoginInput.self))
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let requestedARN = call.functionARN(input.function, for: secret)
        let condition = rotateCondition(function: requestedARN)
        return try call.services.authorizer.write(rotateAction, call, condition: condition) { call throws(APIError) in
            let (check, action) = (try call.services.authorizer.check(call.resource, call), Action("conclave:\(name)"))
            if try check.isDenied(action) { try check.require(action) }
            let login = try call.loginToBind(input.login, of: secret, function: requestedARN)
            return try call.requireLive(secret).flatMap { record throws(APIError) in
                try call.rotationFunction(requestedARN, for: record).flatMap { function throws(APIError) in
                    guard DatabaseFunctionKind(handler: function.content.handler)?.isShared == true
                    else {
                        throw APIError(
                            .invalidRequest,
                            "The function binds no login. Name a built-in function for an application's database login."
                        )
                    }
                    guard let login else { return .now(output(SecretOutput(call.arn(of: record)), isBound: false)) }
                    return try call.proposeRotationCommand(record, .bindLogin(login, function: function.arn.qualified))
                        .map { output($0.secret, isBound: true) }
                }
            }
        }
    }

    private static func output(_ secret: SecretOutput, isBound: Bool) -> ClosureOutput {
        ClosureOutput { json in
            secret.write(to: &json)
            json.member("Bound", isBound)
        }
    }
}

/// The member `Login` of BindLogin and TestRotation.
struct LoginInput: InputStructure {
    /// Nil if a member is malformed.
    fileprivate let login: BoundLogin?

    init(reading members: inout Members) {
        let text = StringShape(1...BoundLogin.textBytesMax)
        let texts: [String: String?] = [
            "Engine": members.required("Engine", StringShape(oneOf: LoginEngine.allCases.map(\.rawValue))),
            "Server": members.required("Server", text), "User": members.required("User", text),
            "Tls": members.optional("Tls", text), "Administrator": members.optional("Administrator", Shapes.secretID),
        ]
        login = BoundLogin { texts[$0] ?? nil }
    }
}

extension Call {
    /// Expands a function's name to its ARN in the secret's account.
    func functionARN(_ nameOrARN: String?, for secret: SecretTarget) -> String? {
        nameOrARN.map { FunctionARN($0, of: secret.address?.key.account, in: services.scope)?.qualified ?? $0 }
    }

    /// Authorizes the caller to direct a rotation, and its administrator, at a login.
    ///
    /// - Returns: Nil if the cluster cannot store a binding yet. The rotation then binds at its first working login
    ///   after the upgrade.
    func loginToBind(_ input: LoginInput, of secret: SecretTarget, function: String?) throws(APIError) -> BoundLogin? {
        try services.authorizer.check(resource, self, condition: rotateCondition(function: function)).require(
            Action(rotateAction))
        guard let login = input.login else {
            throw APIError(.invalidParameter, "The Login is invalid. Send the Binding that PlanRotation returns.")
        }
        if let id = login.administrator, let owner = secret.address?.key.account {
            // The function looks a name up in the secret's account, whichever account the caller has.
            let address =
                id.hasPrefix("arn:")
                ? (try? target(id))?.address : SecretIdentifier(id, in: services.scope).address(for: owner)
            guard address.map(mayRead) == true else {
                throw APIError(
                    .accessDenied,
                    "The administrator's secret \(id.printable) does not exist, or you may not read it. Ask somebody who may read it to confirm the plan."
                )
            }
        }
        return try store.runQuery { try $0.level() } >= .v0_14 ? login : nil
    }
}
