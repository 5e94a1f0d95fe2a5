internal import API
internal import AWSClient
internal import Policies
internal import RotationClient
internal import Secrets
internal import State

/// Starts the next attempt of a rotation immediately.
package enum RetryRotation: SecretOperation {
    static let name = "RetryRotation"
    static let answersEarly = true

    static func run(_ input: SecretIDInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<
        RotationOutput
    > {
        try call.requireNoDeny(of: RotateSecret.name)
        return try call.requireLive(secret).flatMap { record throws(APIError) in
            try call.proposeRotationCommand(record, .retry)
        }
    }
}

/// Abandons a rotation. The pending value stays readable by its version ID.
package enum AbandonRotation: SecretOperation {
    static let name = "AbandonRotation"
    static let answersEarly = true

    static func run(_ input: SecretIDInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<
        RotationOutput
    > {
        try call.requireNoDeny(of: CancelRotateSecret.name)
        return try call.requireLive(secret).flatMap { record throws(APIError) in
            try call.proposeRotationCommand(record, .abandon)
        }
    }
}

/// Runs AWS's test rotation without enabling rotation, and checks the permissions that the other three steps need.
package enum TestRotation: SecretOperation {
    static let name = "TestRotation"
    static let answersEarly = true

    struct Input: SecretInput {
        let secretID: String
        let function: String?
        /// A plan's login, to test in place of the bound one.
        let login: LoginInput?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            function = members.optional("FunctionName", Shapes.rotationLambdaARN)
            login = members.optional("Login", StructureShape(LoginInput.self))
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<RotationOutput> {
        let requestedARN = call.functionARN(input.function, for: secret)
        try call.requireNoDeny(of: RotateSecret.name) { key in
            switch key {
            case .known(.rotationFunction): requestedARN.map { .text($0) }
            case .known(.rotateImmediately): .flag(false)
            default: nil
            }
        }
        let login = try input.login.flatMap { login throws(APIError) in
            try call.loginToBind(login, of: secret, function: requestedARN)
        }
        return try call.requireLive(secret).flatMap { record throws(APIError) in
            try call.refuseWhilePaused { APIError(.invalidRequest, $0) }
            return try call.rotationFunction(requestedARN, for: record).flatMap { function throws(APIError) in
                let role = try FunctionRole(of: function, call)
                try role.require(
                    FunctionRole.requiredOperations, on: SecretAddress(key: record.key, suffix: record.suffix), call)
                try role.requireKey(of: record, call)
                // Once the function is in use, a follower must not keep the owner's login from being checked.
                if function.arn.qualified != record.rotation?.settings?.function {
                    try role.requireFollowers(of: function, call)
                }
                let current = try call.read { try $0.rotations.report(of: record).rotation }
                return try current.flatMap { rotation throws(APIError) in
                    guard let run = rotation.stalledRun else { return try startTest(function, login, record, call) }
                    return try startCheck(
                        function, login, record, during: run, isPasswordSet: rotation.hasSetPassword, call)
                }
            }
        }
    }

    private static func startTest(
        _ function: LambdaFunction, _ login: BoundLogin?, _ record: SecretRecord, _ call: Call
    ) throws(APIError)
        -> Reply<RotationOutput>
    {
        try call.copyOfCurrentValue(of: record).flatMap { copy throws(APIError) in
            guard let copy else { throw APIError(StoreFailure.labelNotFound(.current)) }
            return try call.proposeRotationCommand(
                record, .test(function: function.arn.qualified, copy: copy, login: login))
        }
    }

    /// Starts a check while a rotation is stalled. That rotation holds AWSPENDING, so no test copy can be made. A
    /// function written for AWS would succeed on the current version without testing anything, so it is refused unless
    /// setSecret has set the pending password.
    private static func startCheck(
        _ function: LambdaFunction, _ login: BoundLogin?, _ record: SecretRecord, during run: RotationRun,
        isPasswordSet: Bool, _ call: Call
    ) throws(APIError) -> Reply<RotationOutput> {
        let handler = function.content.handler
        guard isPasswordSet || handler.hasPrefix(BuiltInFunction.prefix) && handler != BuiltInFunction.url.handler
        else {
            throw APIError(
                .invalidRequest,
                "The role has its rights. The function itself can only test the version with AWSPENDING, and setSecret has not succeeded for it yet. "
                    + "'conclave rotation show' has the error, and 'conclave rotation retry' tries again.")
        }
        guard let version = isPasswordSet ? run.token : record.version(labelled: .current)?.id else {
            throw APIError(StoreFailure.labelNotFound(.current))
        }
        return try call.proposeRotationCommand(
            record, .beginCheck(function: function.arn.qualified, version: version, login: login))
    }
}
