internal import Access
internal import Policies
internal import Secrets
internal import SecretStore

/// Begins the next try of a rotation now.
enum RetryRotation: SecretOperation {
    static let name = "RetryRotation"

    static func run(_ input: SecretIDInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<RotationOutput> {
        try call.requireLive(secret).flatMap { record throws(APIError) in try call.rotate(record, .retry) }
    }
}

/// Gives a rotation up. Its value stays readable by the version's id.
enum AbandonRotation: SecretOperation {
    static let name = "AbandonRotation"

    static func run(_ input: SecretIDInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<RotationOutput> {
        try call.requireLive(secret).flatMap { record throws(APIError) in try call.rotate(record, .abandon) }
    }
}

/// AWS's test rotation without switching rotation on, and a look at the rights that the other three steps need.
enum TestRotation: SecretOperation {
    static let name = "TestRotation"
    private static let rights = ["DescribeSecret", "GetSecretValue", "PutSecretValue", "UpdateSecretVersionStage"]

    struct Input: SecretInput {
        let secretID: String
        let function: String?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            function = members.optional("FunctionName", Shapes.rotationLambdaARN)
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<RotationOutput> {
        try call.requireLive(secret).flatMap { record throws(APIError) in
            let given = input.function.map { FunctionARN($0, of: record.account, in: call.services.scope)?.qualified ?? $0 }
            return try call.rotationFunction(given, for: record).flatMap { function throws(APIError) in
                try checkRights(of: function, on: record, call).flatMap { _ throws(APIError) in try call.copyOfCurrentValue(of: record) }
                    .flatMap { copy throws(APIError) in
                        guard let copy else { throw APIError(StoreFailure.labelNotFound(.current)) }
                        return try call.rotate(record, .test(function: function.arn.qualified, copy: copy))
                    }
            }
        }
    }

    private static func checkRights(of function: LambdaFunction, on record: SecretRecord, _ call: Call) throws(APIError) -> Reply<Void> {
        let principal = try FunctionRole(of: function, call).session(until: call.now, rotating: nil, call).principal
        return try call.read { try $0.protection(of: SecretAddress(key: record.key, suffix: record.suffix)) }.map { found throws(APIError) in
            guard var found, let account = try call.services.identities.current(record.account), let standing = Standing(principal, in: account) else {
                throw .secretNotFound
            }
            found.rotationFunction = function.arn.qualified
            var asked = call
            asked.principal = principal
            let check = try AccessCheck(asked, standing, on: call.resource, call.services.identities.compiled(found)) { _ in nil }
            for right in rights { try check.require(Action("secretsmanager:\(right)")) }
        }
    }
}
