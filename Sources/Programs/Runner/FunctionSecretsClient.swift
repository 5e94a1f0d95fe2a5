internal import AWSClient
internal import Crypto
internal import Encodings
internal import JSON

/// A Secrets Manager client that uses one invocation's credentials.
struct FunctionSecretsClient: Sendable {
    let cluster: APIClient
    let credentials: AccessCredentials

    /// - Parameter write: Writes the members of the request, which must be idempotent.
    /// - Throws: ``FunctionFailure`` if the cluster refuses the call; its type is the AWS error code.
    @discardableResult
    func call(_ operation: String, _ write: (inout JSONWriter) -> Void) async throws -> SecretsAnswer {
        var client = cluster.signing { credentials }
        // A rotation is what changes the login.
        client.loginRule = nil
        let answer = try await client.call(operation, isIdempotent: true, write)
        guard answer.status == 200 else {
            throw FunctionFailure(
                answer.code ?? "Unknown", "\(operation): \(answer.message ?? "status \(answer.status)")")
        }
        return answer
    }

    /// - Returns: Nil if there is no such secret or version, or the version has no value yet.
    func value(of secret: String, stage: String?, version: String? = nil) async throws -> SecretBytes? {
        do {
            return try await call("GetSecretValue") { json in
                json.member("SecretId", secret)
                if let stage { json.member("VersionStage", stage) }
                if let version { json.member("VersionId", version) }
            }.value?.bytes
        } catch let failure as FunctionFailure where failure.type == "ResourceNotFoundException" { return nil }
    }

    /// - Parameter displayName: How error messages refer to the secret; starts a sentence.
    func currentValue(of secret: String, called displayName: String) async throws -> SecretBytes {
        guard let value = try await value(of: localSecretID(secret), stage: "AWSCURRENT") else {
            throw FunctionFailure.configuration("\(displayName) is not there, or has no current value.")
        }
        return value
    }

    /// Converts the ARN of another region's secret to that of its replica here, since a `masterarn` that was written
    /// before a promotion still names the former primary.
    private func localSecretID(_ secret: String) -> String {
        guard let arn = ARN(secret), arn.service == "secretsmanager" else { return secret }
        return arn.inRegion(cluster.settings.region)
    }

    func currentObject(of secret: String, called displayName: String) async throws -> SecretObject {
        guard let object = SecretObject(try await currentValue(of: secret, called: displayName).withoutByteOrderMark)
        else {
            throw FunctionFailure.configuration("\(displayName) does not hold a JSON object.")
        }
        return object
    }
}
