package import API
internal import Access
package import Crypto
internal import JSON
internal import KMS
internal import Keyring
internal import Policies
internal import RotationClient
package import Secrets
internal import State

/// The output of a rotation operation: `ARN`, `Name`, and the `VersionId` being rotated.
struct RotationOutput: OutputStructure {
    let secret: SecretOutput
    var version: VersionID?
    /// The time of a request to end a login.
    var endingRequestedAt: Timestamp?

    func write(to json: inout JSONWriter) {
        secret.write(to: &json)
        if let version { json.member("VersionId", version.rawValue) }
        if let endingRequestedAt { json.member("EndPreviousDate", endingRequestedAt) }
    }
}

/// Helpers shared by the rotation operations.
extension Call {
    func proposeRotationCommand(_ secret: SecretRecord, _ command: RotationCommand) throws(APIError) -> Reply<
        RotationOutput
    > {
        try state.propose(.rotation(secret.reference, command), in: secret.account).map { outcome throws(APIError) in
            switch try SecretAnswer(outcome) {
            case .secret(let arn): return RotationOutput(secret: SecretOutput(arn))
            case .version(let arn, let id, _): return RotationOutput(secret: SecretOutput(arn), version: id)
            case .deletion: throw .internalFailure
            }
        }
    }

    /// Enforces explicit denies of the AWS action `operation`. Needed by `conclave` operations that do part of an AWS
    /// operation, because policies written for AWS deny only the AWS action.
    func requireNoDeny(of operation: String, condition: @escaping (ConditionKey) -> ContextValue? = { _ in nil })
        throws(APIError)
    {
        let check = try services.authorizer.check(resource, self, condition: condition)
        let action = Action("secretsmanager:\(operation)")
        if try check.isDenied(action) { try check.require(action) }
    }

    /// Resolves `requestedARN`, or the secret's configured function if it is nil or empty. Both the caller and Secrets
    /// Manager must be allowed to invoke the function.
    func rotationFunction(
        _ requestedARN: String?, for secret: SecretRecord,
        condition: @escaping @Sendable (ConditionKey) -> ContextValue? = { _ in nil }
    ) throws(APIError) -> Reply<LambdaFunction> {
        if let refusal = secret.readOnlyRefusal { throw APIError(refusal) }
        try refuseWhileAwaitingStandby(secret)
        if secret.rotation?.isDormant == true, requestedARN?.isEmpty != false {
            throw APIError(
                .invalidRequest,
                "The rotation is dormant since a promotion. Name a function of this region, or have the operator run '\(ClusterPermissions.Hold.rotationDormant.command())'."
            )
        }
        guard let text = requestedARN?.isEmpty == false ? requestedARN : secret.rotation?.settings?.function else {
            throw APIError(.invalidRequest, "No Lambda rotation function ARN is associated with this secret.")
        }
        guard let name = FunctionARN(text, in: services.scope) else {
            throw APIError(
                .invalidRequest,
                "Invalid rotation Lambda ARN. Ensure the ARN matches format arn:aws:lambda:\(region):<account>:function:<functionName>."
            )
        }
        return try read { try $0.functions.function(name) }.map { function throws(APIError) in
            try services.authorizer.check(.function(name), self, condition: condition).require(Action(Invoke.iamAction))
            // AWS's RotateSecret does not distinguish a missing function from a forbidden one, but TestRotation does.
            if function == nil, endpoint.operation is TestRotation.Type {
                throw APIError(.resourceNotFound, "Function not found: \(name)")
            }
            guard var function, function.canRotate(arn(of: secret)) else { throw .cannotInvoke }
            function.arn = name
            return function
        }
    }

    /// Copies the current value under a new version ID for a test rotation; nil if the secret has no value. The caller
    /// never sees the value, and it keeps its key.
    func copyOfCurrentValue(of secret: SecretRecord) throws(APIError) -> Reply<NewVersion?> {
        let address = SecretAddress(key: secret.key, suffix: secret.suffix)
        return try read { try $0.secrets.value(at: address, VersionSelector()) }.map {
            lookupResult throws(APIError) -> NewVersion? in
            guard case .success(let stored) = lookupResult else { return nil }
            do {
                return try store.secrets.valueCipher.copy(
                    of: stored, as: .random(), at: now, under: try store.kms.material(of: stored.value),
                    by: principal.arn)
            } catch {
                if let failure = error as? KeyFailure { throw decryptionError(APIError(key: failure)) }
                store.suspectDamage()
                throw APIError.stateDamaged
            }
        }
    }

    /// Validates a `RotationToken`, which is good for one version of one secret while its step runs.
    package func check(rotationToken: SecretBytes, for version: VersionID, of secret: SecretTarget) throws(APIError)
        -> Reply<Void>
    {
        let id = InvocationID(rotationToken.withUnsafeBytes { String(decoding: $0, as: UTF8.self) })
        return try requireLive(secret).flatMap { record throws(APIError) in
            try read { try $0.functions.invocation(id, of: record.account) }.map { invocation throws(APIError) in
                guard case .rotationStep(_, record.reference, let token, _)? = invocation?.purpose,
                    PendingRevision.isVersion(version.rawValue, of: token.rawValue)
                else {
                    throw APIError(
                        .invalidRequest,
                        "The RotationToken is not that of a step which runs for this version of this secret.")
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
