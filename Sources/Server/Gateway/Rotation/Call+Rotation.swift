internal import Keyring
internal import OpenSSL
internal import Policies
internal import Secrets
internal import SecretStore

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
        try secrets.propose(.rotation(secret.reference, command), in: secret.account).map { outcome throws(APIError) in
            switch outcome {
            case .secret(let arn): return RotationOutput(secret: SecretOutput(arn))
            case .version(let arn, let id, _): return RotationOutput(secret: SecretOutput(arn), version: id)
            case .failed(let failure): throw APIError(failure)
            case .deletion, .done, .node, .session, .deliveries: throw .internalFailure
            }
        }
    }

    /// The function that is given, or else the one that the secret has. Both the caller and Secrets Manager must be allowed to invoke it.
    func rotationFunction(
        _ given: String?, for secret: SecretRecord, condition: @escaping @Sendable (ConditionKey) -> ContextValue? = { _ in nil }
    ) throws(APIError) -> Reply<LambdaFunction> {
        guard secret.replication?.primaryRegion == nil else { throw APIError(StoreFailure.region(.isReplica)) }
        guard let text = given?.isEmpty == false ? given : secret.rotation?.settings?.function else {
            throw APIError(.invalidRequest, "No Lambda rotation function ARN is associated with this secret.")
        }
        guard let name = FunctionARN(text, in: services.scope) else {
            throw APIError(
                .invalidRequest,
                "Invalid rotation Lambda ARN. Ensure the ARN matches format arn:aws:lambda:\(region):<account>:function:<functionName>.")
        }
        return try read { try $0.function(name) }.map { function throws(APIError) in
            try AccessCheck(self, try services.authorizer.standing(of: self), on: .function(name), nil, condition).require(Action(Invoke.right))
            // AWS's own call does not tell the two apart.
            if function == nil, endpoint.operation is TestRotation.Type { throw APIError(.resourceNotFound, "Function not found: \(name)") }
            guard var function, function.mayRotate(arn(of: secret)) else { throw .cannotInvoke }
            function.arn = name
            return function
        }
    }

    /// The current value under a new id, for a test; nil if the secret has none. The caller does not see it.
    func copyOfCurrentValue(of secret: SecretRecord) throws(APIError) -> Reply<NewVersion?> {
        let owner = services.secrets.account(secret.account, at: now, on: eventLoop)
        return try read { store in
            try store.plaintext(at: SecretAddress(key: secret.key, suffix: secret.suffix), labelled: .current).map {
                owner.newVersion(.random(), $0, of: secret.reference)
            }
        }
    }

    /// A `RotationToken` is good for one version of one secret, while its step runs.
    func check(rotationToken: SecretBytes, for version: VersionID, of secret: SecretTarget) throws(APIError) -> Reply<Void> {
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

extension SecretStore {
    /// A value for the server's own use, which counts as no access.
    func plaintext(at address: SecretAddress, labelled label: StagingLabel) throws -> (kind: ValueKind, bytes: SecretBytes)? {
        guard case .success(let stored) = try value(at: address, VersionSelector(label: label)) else { return nil }
        let opener = try keyring.opener(wrappedDataKey: stored.value.wrappedDataKey.span.bytes, for: stored.context)
        return (stored.kind, try opener.open(stored.value.ciphertext.span.bytes))
    }
}

extension APIError {
    static let cannotInvoke = APIError(
        .accessDenied,
        "Secrets Manager cannot invoke the specified Lambda function. Ensure that the function policy grants access to the principal "
            + "secretsmanager.amazonaws.com.")

    init(_ failure: RotationFailure) {
        self =
            switch failure {
            case .unfinished: APIError(.invalidRequest, "A previous rotation isn't complete. That rotation will be reattempted.")
            case .nothingUnderWay: APIError(.invalidRequest, "No rotation of this secret is under way. RotateSecret begins one.")
            case .switchedOff: APIError(.invalidRequest, "Rotation of this secret is switched off. RotateSecret goes on with it.")
            case .functionChanged: .functionChanged
            case .codeIncomplete: APIError(.serviceUnavailable, "The upload of the code took too long. Try again.")
            case .tooManyInvocations: .throttled
            }
    }
}
