internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import Keyring
internal import NIOCore

/// Encrypts and decrypts a seal key with a key of an external service that implements the AWS KMS API.
struct KMSSeal {
    let key: ExternalKey
    let clusterID: String

    private var tls: ClientTLS {
        ClientTLS(caPath: key.authoritiesFile, unknownCAAdvice: "is the seal's --ca-bundle that of this KMS?")
    }

    /// Nil unless the KMS is up, and the proxy does not lead to it.
    func proxyFailure() async -> ClientFailure? {
        guard let endpoint = try? APIEndpoint.parse(key.endpoint) else { return nil }
        return await HTTPSConnection.proxyFailure(reaching: endpoint, tls: tls)
    }

    func encrypt(_ sealKey: SealKey) async throws -> SealLabel.Source {
        let answer = try await call("Encrypt", "Plaintext", sealKey.secret)
        var key = key
        // Stores the key's ARN, since an alias may later point to a different key.
        key.keyID = answer.string("KeyId") ?? key.keyID
        return .kms(
            key, ciphertext: try decodeBase64Member("CiphertextBlob", in: answer).withUnsafeBytes { [UInt8]($0) })
    }

    func decrypt(_ ciphertext: [UInt8]) async throws -> SealKey {
        let blob = SecretBytes(copying: ciphertext.span.bytes)
        return SealKey(key: try decodeBase64Member("Plaintext", in: try await call("Decrypt", "CiphertextBlob", blob)))
    }

    private func decodeBase64Member(_ name: String, in answer: SecretObject) throws(CommandFailure) -> SecretBytes {
        // 6,144 bytes is the maximum size of a CiphertextBlob in AWS's API model.
        guard let text = answer.secret(name), let bytes = Base64.decode(text), (1...6_144).contains(bytes.count) else {
            throw CommandFailure("the answer of \(key.endpoint) has no \(name); is that the endpoint of a KMS?")
        }
        return bytes
    }

    private func call(_ operation: String, _ member: StaticString, _ bytes: SecretBytes) async throws -> SecretObject {
        let endpoint = try RawSetting(text: key.endpoint, origin: "--endpoint-url").parse(APIEndpoint.parse)
        let credentials = try credentials()
        let connection = try await HTTPSConnection.open(endpoint, tls: tls, responseTimeout: .seconds(10))
        defer { Task { await connection.close() } }
        let answer = try await connection.post(
            target: "TrentService.\(operation)", service: "kms", body: requestBody(member, bytes), as: credentials,
            region: key.region)
        guard answer.status == 200 else {
            throw CommandFailure("\(key.endpoint) refuses \(operation): \(SecretsAnswer(answer).refusal.prefix(500))")
        }
        return SecretObject(answer.body) ?? SecretObject()
    }

    private func requestBody(_ member: StaticString, _ bytes: SecretBytes) -> ByteBuffer {
        var json = JSONWriter()
        json.beginObject()
        json.member("KeyId", key.keyID)
        json.member(
            "EncryptionContext", value: .object([JSONMember(name: "conclave:cluster", value: .string(clusterID))]))
        json.member(member, base64: bytes)
        json.endObject()
        return json.finish()
    }

    /// Reads the credentials on every call, since they may have been replaced.
    private func credentials() throws -> AccessCredentials {
        let environmentIdentity: ClientIdentity? =
            EnvironmentVariables.text("AWS_ACCESS_KEY_ID") == nil ? nil : .environmentVariables
        let identity = key.credentialsFile.map { ClientIdentity.profile("default", file: $0) } ?? environmentIdentity
        guard let credentials = try identity?.userCredentials() else {
            throw CommandFailure(
                "the seal has no --credentials-file, and the process that uses it has no AWS_ACCESS_KEY_ID")
        }
        return credentials
    }
}
