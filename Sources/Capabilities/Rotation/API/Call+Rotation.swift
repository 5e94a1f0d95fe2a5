package import API
internal import Access
package import Crypto
internal import JSON
internal import KMS
internal import Keyring
internal import Policies
package import Secrets
internal import State

/// ARN and Name, and the version that a rotation is about.
struct RotationOutput: OutputStructure {
    let secret: SecretOutput
    var version: VersionID?

    func write(to json: inout JSONWriter) {
        secret.write(to: &json)
        if let version { json.member("VersionId", version.rawValue) }
    }
}

/// What the operations of rotation share.
extension Call {
    func rotate(_ secret: SecretRecord, _ command: RotationCommand) throws(APIError) -> Reply<RotationOutput> {
        try state.propose(.rotation(secret.reference, command), in: secret.account).map { outcome throws(APIError) in
            switch try SecretAnswer(outcome) {
            case .secret(let arn): return RotationOutput(secret: SecretOutput(arn))
            case .version(let arn, let id, _): return RotationOutput(secret: SecretOutput(arn), version: id)
            case .deletion: throw .internalFailure
            }
        }
    }

    /// For an operation of the service `conclave` that does a part of what one of AWS's does: policies written for AWS deny only that one.
    func requireNoDeny(of operation: String, condition: @escaping (ConditionKey) -> ContextValue? = { _ in nil }) throws(APIError) {
        let check = try services.authorizer.check(resource, self, condition: condition)
        let action = Action("secretsmanager:\(operation)")
        if try check.isDenied(action) { try check.require(action) }
    }

    /// The function that is given, or else the one that the secret has. Both the caller and Secrets Manager must be allowed to invoke it.
    func rotationFunction(
        _ given: String?, for secret: SecretRecord, condition: @escaping @Sendable (ConditionKey) -> ContextValue? = { _ in nil }
    ) throws(APIError) -> Reply<LambdaFunction> {
        if let refusal = secret.refusalOfChanges { throw APIError(refusal) }
        guard let text = given?.isEmpty == false ? given : secret.rotation?.settings?.function else {
            throw APIError(.invalidRequest, "No Lambda rotation function ARN is associated with this secret.")
        }
        guard let name = FunctionARN(text, in: services.scope) else {
            throw APIError(
                .invalidRequest,
                "Invalid rotation Lambda ARN. Ensure the ARN matches format arn:aws:lambda:\(region):<account>:function:<functionName>.")
        }
        return try read { try $0.function(name) }.map { function throws(APIError) in
            try services.authorizer.check(.function(name), self, condition: condition).require(Action(Invoke.right))
            // AWS's own call does not tell the two apart.
            if function == nil, endpoint.operation is TestRotation.Type { throw APIError(.resourceNotFound, "Function not found: \(name)") }
            guard var function, function.mayRotate(arn(of: secret)) else { throw .cannotInvoke }
            function.arn = name
            return function
        }
    }

    /// The current value under a new id, for a test; nil if the secret has none. The caller does not see it, and it stays under its key.
    func copyOfCurrentValue(of secret: SecretRecord) throws(APIError) -> Reply<NewVersion?> {
        let address = SecretAddress(key: secret.key, suffix: secret.suffix)
        return try read { try $0.value(at: address, VersionSelector()) }.map { found throws(APIError) -> NewVersion? in
            guard case .success(let stored) = found else { return nil }
            do {
                return try store.valueCipher.copy(of: stored, as: .random(), at: now, under: try store.material(of: stored.value), by: principal.arn)
            } catch {
                if let failure = error as? KeyFailure { throw undecryptable(APIError(key: failure)) }
                store.suspectDamage()
                throw APIError.stateDamaged
            }
        }
    }

    /// A `RotationToken` is good for one version of one secret, while its step runs.
    package func check(rotationToken: SecretBytes, for version: VersionID, of secret: SecretTarget) throws(APIError) -> Reply<Void> {
        let id = InvocationID(rotationToken.withUnsafeBytes { String(decoding: $0, as: UTF8.self) })
        return try requireLive(secret).flatMap { record throws(APIError) in
            try read { try $0.invocation(id, of: record.account) }.map { invocation throws(APIError) in
                guard case .step(_, record.reference, version, _)? = invocation?.purpose else {
                    throw APIError(.invalidRequest, "The RotationToken is not that of a step which runs for this version of this secret.")
                }
            }
        }
    }
}

extension APIError {
    static let cannotInvoke = APIError(
        .accessDenied,
        "Secrets Manager cannot invoke the specified Lambda function. Ensure that the function policy grants access to the principal "
            + "secretsmanager.amazonaws.com.")
}
